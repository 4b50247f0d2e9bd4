// The three pop routes (wire contract §2): path and query to a command. Query values are read
// strictly; what is out of range but readable is bounded as the wire contract says.

import { utf8Size } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import type { PopCommand, PopScope, Subscription } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { Refused } from '../../commands/outcomes.ts';
import { nameBudgetError } from '../../input/names.ts';
import { QueryError, QueryReader } from '../../input/query.ts';
import { refuse } from '../../input/refusal.ts';
import { readInstant, TIME_WORDS } from '../../input/time.ts';
import { readBoolean } from '../../input/values.ts';
import { ignoredValue, quoted } from '../../input/warning.ts';
import type { Findings } from '../../input/warning.ts';
import {
  CONFLATED_PARTITIONS_MAX,
  POP_BATCH_DEFAULT,
  POP_TIMEOUT_MS_MAX,
  QUEUE_MODE_GROUP,
} from '../../limits.ts';
import { readSharedPop } from '../pop-mode/shared-pop.ts';
import { WhereError } from '../../features/routing/where-text.ts';
import { readWhereParameter } from '../../features/routing/where.ts';

const NEW_MODES: ReadonlySet<string> = new Set(['new', 'new-only', 'new_only', 'newonly']);
const NO_LEASE: Id128 = [0, 0, 0, 0];

/** What the path says. Labels come from the query. */
export type PopPath =
  | { readonly kind: 'queue'; readonly queue: string }
  | { readonly kind: 'partition'; readonly queue: string; readonly partition: string }
  | { readonly kind: 'labels' };

/** What parsing depends on besides the request. */
export interface PopContext {
  /** Mints an id with `count` fresh ids from it on in the low word. */
  readonly mintIds: (count: number) => Id128;
  readonly tenant: string;
  /** `timeout` of a pop that sends none, in milliseconds (`DEFAULT_TIMEOUT`). */
  readonly defaultTimeoutMs: number;
  /** `subscriptionMode` of a pop that sends none (`DEFAULT_SUBSCRIPTION_MODE`). */
  readonly defaultSubscriptionMode: 'all' | 'new';
  /** Id of this node's key, empty without one; absent where nothing is encrypted. */
  readonly keyId?: Uint8Array;
  /** Ids of further keys that this node can open, if it has any. */
  readonly readKeyIds?: readonly Uint8Array[] | undefined;
  /** Key of the cluster's hashes. */
  readonly hashKey: HashKey;
}

/** A parsed pop. */
export interface PopRequest {
  readonly kind: 'request';
  readonly command: PopCommand;
  /** Whether an empty pop parks until something becomes claimable. */
  readonly wait: boolean;
  /** How long it may park, and the request's deadline, in milliseconds; in [1, 600000]. */
  readonly timeoutMs: number;
  /** Whether the client can read `QPF1`. */
  readonly acceptsFrames: boolean;
  /** The sizes of a pop that left one of them to the broker. The response shows them. */
  readonly autopilot?: { readonly partitions: number; readonly batch: number } | undefined;
}

/** The width of a pop that leaves it to the broker (wire contract §2.7). */
const AUTOPILOT_PARTITIONS = 64;

/** A query parameter that cannot be read: 400 with this text as `text/plain`. */
export interface BadQuery {
  readonly kind: 'badQuery';
  readonly message: string;
}

/** Parameters that contradict each other: 400 with the body of `renderPopRefusal`. */
export interface PopRefused {
  readonly kind: 'popRefused';
  readonly message: string;
}

/**
 * Reads a pop.
 * @param get returns the decoded value of a query parameter, or undefined when it is absent.
 */
export function parsePop(
  path: PopPath,
  get: (name: string) => string | undefined,
  context: PopContext,
  findings?: Findings,
): PopRequest | BadQuery | PopRefused | Refused {
  try {
    return readPop(path, new QueryReader(get), context, findings);
  } catch (error) {
    if (error instanceof QueryError) return { kind: 'badQuery', message: error.message };
    if (error instanceof WhereError) return refuse(error.code, error.message);
    throw error;
  }
}

function readPop(
  path: PopPath,
  query: QueryReader,
  context: PopContext,
  findings: Findings | undefined,
): PopRequest | PopRefused | Refused {
  const namespace = query.text('namespace') ?? '';
  const task = query.text('task') ?? '';
  const group = query.text('consumerGroup') ?? QUEUE_MODE_GROUP;
  const autoAck = query.boolean('commitOnDelivery') === true || query.boolean('autoAck') === true;
  const conflation = query.boolean('conflation');
  const askedBatch = query.int32('batch');
  const batch = Math.max(1, askedBatch ?? POP_BATCH_DEFAULT);
  const partitions = query.int32('partitions');
  const leaseSeconds = Math.max(0, query.int32('leaseSeconds') ?? 0);
  const timeoutMs = query.unsigned('timeout') ?? context.defaultTimeoutMs;
  const wait = query.boolean('wait') === true;
  const autopilot =
    query.boolean('autopilot') === true && path.kind === 'queue' && conflation !== true;
  if (path.kind === 'labels' && namespace === '' && task === '') {
    return { kind: 'popRefused', message: 'namespace or task is required' };
  }
  const conflict = conflation === true ? conflationError(group, autoAck) : undefined;
  if (conflict !== undefined) return { kind: 'popRefused', message: conflict };
  const scope: PopScope = path.kind === 'labels' ? { kind: 'labels', namespace, task } : path;
  const tooLong = nameBudgetError(sizesOf(scope, group, context.tenant));
  if (tooLong !== undefined) return refuse('name_too_long', tooLong);
  const where = query.text('where')?.trim() || undefined;
  if (where !== undefined && (path.kind === 'labels' || group === QUEUE_MODE_GROUP))
    return refuse('bad_request', 'where needs a queue and a consumerGroup');
  const command: PopCommand = {
    kind: 'pop',
    scope,
    group,
    leaseId: autoAck ? NO_LEASE : context.mintIds(1),
    batch,
    partitions: partitionCap({ scope, partitions, conflation, batch, autopilot }),
    autoAck,
    leaseSeconds,
    subscription: readSubscription(group, query, context.defaultSubscriptionMode, findings),
    conflation,
    ...(autoAck && keyIdsOf(context)),
    ...(where !== undefined && { where: JSON.stringify(readWhereParameter(where)) }),
    ...readSharedPop(query, { scope, group, hashKey: context.hashKey }),
  };
  const boundedMs = Math.min(Math.max(1, timeoutMs), POP_TIMEOUT_MS_MAX);
  const acceptsFrames = readFrames(query, findings);
  const isChosen = autopilot && (partitions === undefined || askedBatch === undefined);
  const sizes = isChosen ? { partitions: command.partitions, batch } : undefined;
  return { kind: 'request', command, wait, timeoutMs: boundedMs, acceptsFrames, autopilot: sizes };
}

/** JSON is always a valid response, so a value that is not a boolean is only reported. */
function readFrames(query: QueryReader, findings: Findings | undefined): boolean {
  const text = query.text('frames');
  const isOn = text === undefined ? false : readBoolean(text);
  if (isOn === undefined) findings?.warn(ignoredValue('frames is ignored: send true or false'));
  return isOn === true;
}

function conflationError(group: string, autoAck: boolean): string | undefined {
  if (group === QUEUE_MODE_GROUP) {
    return 'conflation needs a consumerGroup: queue mode cannot conflate';
  }
  if (!autoAck) return undefined;
  return 'conflation cannot be combined with autoAck or commitOnDelivery';
}

/** A pinned pop claims its one partition, whatever it asks for. */
function partitionCap(asked: {
  readonly scope: PopScope;
  readonly partitions: number | undefined;
  readonly conflation: boolean | undefined;
  readonly batch: number;
  readonly autopilot: boolean;
}): number {
  if (asked.scope.kind === 'partition') return 1;
  if (asked.partitions !== undefined) return Math.max(0, asked.partitions);
  if (asked.conflation === true) return Math.min(asked.batch, CONFLATED_PARTITIONS_MAX);
  return asked.autopilot ? AUTOPILOT_PARTITIONS : 1;
}

/** `subscriptionFrom` wins over the mode; queue mode never skips anything. */
function readSubscription(
  group: string,
  query: QueryReader,
  defaultMode: 'all' | 'new',
  findings: Findings | undefined,
): Subscription {
  const sentMode = query.text('subscriptionMode')?.trim().toLowerCase();
  const mode = sentMode ?? defaultMode;
  const from = query.text('subscriptionFrom')?.trim() ?? '';
  if (mode !== '' && mode !== 'all' && !NEW_MODES.has(mode) && from === '') {
    findings?.warn(
      ignoredValue(`unknown subscriptionMode ${quoted(mode)} counts as "all": send "new" or "all"`),
    );
  }
  if (group === QUEUE_MODE_GROUP) {
    if (from !== '' || NEW_MODES.has(sentMode ?? '')) {
      const name = from === '' ? 'subscriptionMode' : 'subscriptionFrom';
      findings?.warn(ignoredValue(`${name} has no effect without a consumerGroup`));
    }
    return { mode: 'all' };
  }
  if (from.toLowerCase() === 'now') return { mode: 'new' };
  if (from !== '') {
    const fromUs = readInstant(from);
    if (fromUs !== undefined) return { mode: 'from', fromUs };
    findings?.warn(
      ignoredValue(`subscriptionFrom ${quoted(from)} is ignored: send "now" or ${TIME_WORDS}`),
    );
  }
  return NEW_MODES.has(mode) ? { mode: 'new' } : { mode: 'all' };
}

function sizesOf(
  scope: PopScope,
  group: string,
  tenant: string,
): Parameters<typeof nameBudgetError>[0] {
  return {
    tenant: utf8Size(tenant),
    queue: scope.kind === 'labels' ? 0 : utf8Size(scope.queue),
    partition: scope.kind === 'partition' ? utf8Size(scope.partition) : 0,
    group: utf8Size(group),
  };
}

function keyIdsOf(context: PopContext): Pick<PopCommand, 'keyId' | 'readKeyIds'> {
  const { keyId } = context;
  if (keyId === undefined) return {};
  const readKeyIds = context.readKeyIds;
  return readKeyIds === undefined ? { keyId } : { keyId, readKeyIds };
}
