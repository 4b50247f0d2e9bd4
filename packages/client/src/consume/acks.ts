// Encodes acks and sends them in shared requests, one stream of requests per consumer group.

import type { Connection } from '../core/connection.ts';
import { invalidArgument } from '../errors.ts';
import { memberOf } from '../features/jobs/values.ts';
import { Batcher } from '../http/batcher.ts';
import type { BatchEntry } from '../http/batcher.ts';
import type { Request } from '../http/http-client.ts';
import { api } from '../http/paths.ts';
import { sendPersistently } from '../http/send-persistently.ts';
import { mintId } from '../platform/ids.ts';
import { errorText } from './failure.ts';
import type { AckOptions, AckResult, AckStatus, AckTarget } from './message.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';

const ACK_PATH = api`/ack/batch`;
const STATUSES: readonly unknown[] = ['completed', 'failed', 'retry', 'dlq'];

/** The broker's name for consumers without a group. */
export const QUEUE_MODE = '__QUEUE_MODE__';

/** The keys of `AckOptions`. */
export const ACK_OPTIONS = ['group', 'error', 'delayMs', 'result'];

/** Pause before acks are sent again after the retries of their request are used up. */
const RETRY_MS = 1000;

/** From this many completions on, a request asks only for counts. After a failure it is repeated for the results. */
const COUNTED_MIN = 32;

/** One ack as the broker reads it. */
export interface AckItem {
  readonly transactionId: string;
  readonly partitionId: string;
  /** The lease or receipt. Without one the ack counts for whoever holds the message. */
  leaseId: string | undefined;
  readonly status: AckStatus;
  readonly error?: string | undefined;
  readonly delayMs?: number | undefined;
  /** A job's result and progress as JSON members, each with a comma in front. */
  jobMembers?: string | undefined;
}

/** The result of each item of a request whose response has only counted its successes. */
export const COUNTED = Object.freeze({ success: true }) as AckResult;

/** Acks on their way to the broker. */
export interface AckEntry extends BatchEntry<AckResult> {
  /** The items as JSON, separated by commas. */
  readonly text: string;
  /** Whether every item is `completed`. */
  readonly isCompletion: boolean;
  /** Whether {@link COUNTED} will do as the result of a success. */
  readonly acceptsCounts?: boolean;
  /** Whether to go on after the retries of a request are used up. Default: no. */
  shouldRetry?(): boolean;
}

/** Sends the acks of one client. */
export class Acks {
  readonly #connection: Connection;
  readonly #batchers = new Map<string | undefined, Batcher<AckResult, AckEntry>>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Queues acks behind the earlier ones of the group. Undefined is queue mode. */
  add(group: string | undefined, leaseId: string | undefined, entry: AckEntry): void {
    const context = this.#connection.callContext();
    // Order matters only among the acks of one lease. Those belong to one tenant, and come from one request of workerd.
    const isByLease = ISOLATES_REQUESTS || context?.isSingleUse === true;
    if (context?.isSingleUse === false) entry.context = context;
    const key = isByLease ? `${leaseId ?? mintId()} ${group}` : group;
    (this.#batchers.get(key) ?? this.#createBatcher(key, group)).add(entry);
  }

  /** Acks `items` together, and resolves with their results. */
  send(group: string | undefined, items: readonly AckItem[]): Promise<AckResult[]> {
    const text = encodeAcks(items);
    return new Promise((resolve, reject) =>
      this.add(group, items[0]?.leaseId, {
        text,
        size: text.length,
        count: items.length,
        isCompletion: items.every((item) => item.status === 'completed'),
        resolve: (all, from) =>
          resolve(all.slice(from, from + items.length).map((it, index) => ({ ...it, index }))),
        reject,
      }),
    );
  }

  /** Resolves when every ack so far has its result. */
  async drain(): Promise<void> {
    for (const batcher of this.#batchers.values()) await batcher.drain();
  }

  #createBatcher(key: string | undefined, group: string | undefined): Batcher<AckResult, AckEntry> {
    const batcher = new Batcher<AckResult, AckEntry>(
      this.#connection.platform,
      (entries) => this.#request(group, entries),
      { onIdle: () => this.#batchers.delete(key) },
    );
    this.#batchers.set(key, batcher);
    return batcher;
  }

  async #request(group: string | undefined, entries: readonly AckEntry[]): Promise<unknown> {
    const head = group === undefined ? '' : `"consumerGroup":${JSON.stringify(group)},`;
    const text = entries.map((entry) => entry.text).join(',');
    // Any other status ends the lease, so its plain repeat would be reported as rejected.
    const isSafe = entries.every((entry) => entry.isCompletion);
    const shouldRetry = (): boolean => entries.some((entry) => entry.shouldRetry?.());
    const send = (answer: string, isExpected: (body: unknown) => boolean): Promise<unknown> => {
      const request: Request = {
        method: 'POST',
        path: ACK_PATH,
        acceptsLate: true,
        isExpected,
        body: `{${head}${answer}"acknowledgments":[${text}]}`,
        ...(isSafe ? { repeat: 'safe' } : { repeat: 'keyed', key: mintId() }),
      };
      return sendPersistently(this.#connection.http, request, RETRY_MS, shouldRetry);
    };
    const count = entries.reduce((sum, entry) => sum + entry.count, 0);
    if (isSafe && count >= COUNTED_MIN && entries.every((entry) => entry.acceptsCounts)) {
      const body = await send('"answer":"counts",', (it) => successesIn(it) !== undefined);
      if (successesIn(body) === count) return Array<AckResult>(count).fill(COUNTED);
    }
    return send('', Array.isArray);
  }
}

function successesIn(body: unknown): number | undefined {
  const { success } = Object(body) as { success?: unknown };
  return typeof success === 'number' ? success : undefined;
}

/** The ack of `target`. Throws `invalid_argument`. */
export function ackItem(
  target: AckTarget,
  status: AckStatus | boolean,
  { error, delayMs, result }: AckOptions = {},
): AckItem {
  const transactionId = target?.transactionId ?? target?.id;
  if (typeof transactionId !== 'string' || !target.partitionId) {
    throw invalidArgument('an ack needs the transactionId and partitionId of a popped message');
  }
  const name = typeof status === 'boolean' ? (status ? 'completed' : 'failed') : status;
  if (!STATUSES.includes(name)) {
    throw invalidArgument(`an ack status must be true, false or one of ${STATUSES.join(', ')}`);
  }
  if (result !== undefined && name !== 'completed')
    throw invalidArgument('only a completed ack takes a result');
  return {
    transactionId,
    partitionId: target.partitionId,
    leaseId: target.receipt ?? (target.leaseId || undefined),
    status: name,
    error: error === undefined || error === null ? undefined : errorText(error),
    delayMs,
    jobMembers: result === undefined ? undefined : memberOf('result', result),
  };
}

/** An ack as JSON. */
export function encodeAck<Item extends AckItem>(item: Item): string {
  if (item.jobMembers === undefined) return JSON.stringify(item);
  return `${JSON.stringify({ ...item, jobMembers: undefined }).slice(0, -1)}${item.jobMembers}}`;
}

/** Acks as JSON, separated by commas. */
export function encodeAcks(items: readonly AckItem[]): string {
  if (items.some((item) => item.jobMembers !== undefined)) return items.map(encodeAck).join(',');
  return JSON.stringify(items).slice(1, -1);
}

/** The group to name in a request; undefined for queue mode. */
export function groupName(group: string | null | undefined): string | undefined {
  return !group || group === QUEUE_MODE ? undefined : group;
}
