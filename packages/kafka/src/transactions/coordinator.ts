// Sends commands to the transaction coordinator, which is part of the engine.

import { assert } from '@queen-ts/base';
import { readTransactionNumber } from '@queen-ts/engine';
import { BrokerError, KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import type {
  KafkaTransactionClaim,
  KafkaTransactionCommand,
  KafkaTransactionError,
  KafkaTransactionOperation,
  KafkaTransactionOutcome,
} from '@queen-ts/protocol';
import type { RequestContext } from '../port/route.ts';
import { ERROR } from '../wire/error-codes.ts';

/** For how long a command is repeated after these results. kafkajs would give them to its application. */
const REPEAT_US: Partial<Record<KafkaTransactionError, number>> = {
  // A large transaction is ending in steps.
  CONCURRENT_TRANSACTIONS: 20_000_000,
  // This node lags. The time is too short for a client to give up the request and begin another transaction.
  COORDINATOR_NOT_AVAILABLE: 750_000,
};

const PAUSE_US = 50_000;

/** These responses have no room for a text, so only the log can name the cause. */
const CAUSES: Partial<Record<KafkaTransactionError, string>> = {
  INVALID_REQUEST: `transactional.id must have 1 to ${KAFKA_GROUP_LIMITS.nameBytesMax} bytes, and no NUL`,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
    'the token needs a grant that matches the transactional.id',
  PRODUCER_FENCED:
    'the transaction outlasted transaction.timeout.ms, or another producer has its transactional.id',
};

/** Plans one operation. Rejects with BrokerError when it is refused. */
export async function coordinate(
  context: RequestContext,
  { transactionalId, producerId, producerEpoch }: KafkaTransactionClaim,
  operation: KafkaTransactionOperation,
): Promise<KafkaTransactionOutcome> {
  const { broker, connection, port } = context;
  let command: KafkaTransactionCommand = {
    kind: 'kafkaTransaction',
    transactionalId,
    producerId,
    producerEpoch,
    ...operation,
  };
  const startUs = port.clock.monotonicUs();
  for (;;) {
    const outcome = await broker.submit(command, context.options());
    if (outcome.kind === 'refused') {
      warn(context, transactionalId, outcome.message);
      throw new BrokerError(outcome.code, outcome.message);
    }
    assert(outcome.kind === 'kafkaTransaction', () => `a transaction came to ${outcome.kind}`);
    const cause = CAUSES[outcome.error];
    if (cause !== undefined) warn(context, transactionalId, cause);
    const repeatUs = REPEAT_US[outcome.error];
    if (repeatUs === undefined) return outcome;
    await new Promise<void>((resolve) => port.scheduler.after(PAUSE_US, resolve));
    if (outcome.error === 'COORDINATOR_NOT_AVAILABLE' && 'number' in command) {
      const number: number = await numberOf(context, command);
      command = { ...command, number };
    }
    if (connection.signal.aborted || port.clock.monotonicUs() > startUs + repeatUs) return outcome;
  }
}

/** The transaction that a request belongs to. A read from the leader could be delayed until the next one. */
export function numberOf(
  context: RequestContext,
  { transactionalId }: KafkaTransactionClaim,
): Promise<number> {
  const options = { ...context.options(), from: 'node', caller: context.caller } as const;
  return context.broker.read((view) => readTransactionNumber(view, transactionalId), options);
}

/** Older versions of each API have another code for a fenced producer. */
export function codeOf(error: KafkaTransactionError, knowsFenced: boolean): number {
  return error === 'PRODUCER_FENCED' && !knowsFenced ? ERROR.INVALID_PRODUCER_EPOCH : ERROR[error];
}

/** Logs why a request was refused. */
export function warn({ port, clientId, access }: RequestContext, id: string, cause: string): void {
  const transactionalId = id.slice(0, KAFKA_GROUP_LIMITS.nameBytesMax);
  const fields = { transactionalId, clientId, tenant: access?.tenant };
  port.warnings.warn('transactional', fields, `a Kafka transaction request was refused: ${cause}`);
}
