// Sends commands to the group coordinator, which is part of the engine, and reads its state.

import type { EngineView, Read } from '@queen-ts/engine';
import { BrokerError, KAFKA_GROUP_LIMITS, nameWarning } from '@queen-ts/protocol';
import type {
  KafkaGroupError,
  KafkaGroupOperation,
  KafkaGroupOutcome,
  Refused,
} from '@queen-ts/protocol';
import { caughtFailure } from '../port/errors.ts';
import type { ApiFamily } from '../port/errors.ts';
import type { RequestContext } from '../port/route.ts';
import { ERROR } from '../wire/error-codes.ts';

/** A member that is cut off must send its consumers elsewhere before their sessions end. */
const HEARTBEAT_TIMEOUT_MS = 3000;

/** The texts for the errors of ConsumerGroupHeartbeat that a user must act on. */
export const ERROR_TEXTS: Partial<Record<KafkaGroupError, string>> = {
  GROUP_ID_NOT_FOUND:
    'the group has classic members that are no consumers, or whose assignor sends its own data: stop them first, or use another group.id',
  GROUP_MAX_SIZE_REACHED:
    'the group is full: run fewer consumers, or raise QUEEN_KAFKA_GROUP_MAX_MEMBERS',
  POLICY_VIOLATION: `the topics of a group may have ${KAFKA_GROUP_LIMITS.commitsMax} partitions: subscribe to fewer`,
  TOPIC_AUTHORIZATION_FAILED: 'the token needs a grant for every subscribed topic',
  UNRELEASED_INSTANCE_ID:
    'another member has this group.instance.id: stop it, or wait until its session ends',
};

/** Plans one operation. Rejects with BrokerError when it is refused. */
export async function coordinate(
  context: RequestContext,
  group: string,
  operation: KafkaGroupOperation,
): Promise<KafkaGroupOutcome> {
  if (operation.op === 'join' || operation.op === 'commit') warnOfName(context, group);
  const command = { kind: 'kafkaGroup', group, ...operation } as const;
  const isHeartbeat = operation.op === 'heartbeat' || operation.op === 'consumerHeartbeat';
  const options = context.options(isHeartbeat ? HEARTBEAT_TIMEOUT_MS : undefined);
  const outcome = await context.broker.submit(command, options);
  if (outcome.kind === 'kafkaGroup') return outcome;
  throw refusalOf(context, group, outcome as Refused);
}

/** Logs why a request is refused, and returns the error to throw. */
export function refusalOf(
  context: RequestContext,
  group: string,
  { code, message }: Pick<Refused, 'code' | 'message'>,
): BrokerError {
  // The responses of groups have no room for a text, so only the log can name the cause.
  const fields = { group, code, clientId: context.clientId, tenant: context.access?.tenant };
  context.port.warnings.warn(
    'group_refused',
    fields,
    `a Kafka group request was refused: ${message}`,
  );
  return new BrokerError(code, message);
}

/** As for the names that HTTP requests create, an odd one is accepted with a warning. */
function warnOfName({ port, clientId, access }: RequestContext, group: string): void {
  const warning = nameWarning('Kafka group', group);
  if (warning === undefined) return;
  port.warnings.warn(warning.kind, { clientId, tenant: access?.tenant }, warning.message);
}

/** The error of a whole request, and that of each item. */
export interface ItemErrors {
  readonly errorCode: number;
  readonly itemCodes: readonly number[];
}

/** Plans an operation on a list in as many commands as it needs. After a failure, the other items get its error. */
export async function coordinateItems<Item>(
  context: RequestContext,
  { group, family, items }: { group: string; family: ApiFamily; items: readonly Item[] },
  operationOf: (items: readonly Item[]) => KafkaGroupOperation,
): Promise<ItemErrors> {
  const itemCodes: number[] = [];
  let errorCode: number = ERROR.NONE;
  try {
    do {
      const part = items.slice(itemCodes.length, itemCodes.length + KAFKA_GROUP_LIMITS.itemsMax);
      const { error, itemErrors } = await coordinate(context, group, operationOf(part));
      errorCode = ERROR[error];
      itemCodes.push(...itemErrors.map((it) => ERROR[it]));
    } while (errorCode === ERROR.NONE && itemCodes.length < items.length);
  } catch (error) {
    ({ errorCode } = caughtFailure(error, family));
  }
  return { errorCode, itemCodes: items.map((_, i) => itemCodes[i] ?? errorCode) };
}

/** A read that sees everything that was acknowledged before it, on any member. */
export async function readLatest<T>(
  context: RequestContext,
  read: (view: EngineView) => Read<T>,
): Promise<T> {
  if (context.connection.signal.aborted) throw connectionClosing();
  return context.broker.read(read, {
    ...context.options(),
    from: 'leader',
    caller: context.caller,
  });
}

/** Ends a request whose client is gone, or whose node stops. */
export function connectionClosing(): BrokerError {
  return new BrokerError('shutting_down', 'the connection is closing');
}
