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

const NO_REFUSAL = (): undefined => undefined;
const NO_RETRY = (): boolean => false;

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

/** Gets the results of acks. */
export interface AckCallbacks extends Pick<
  BatchEntry<AckResult>,
  'resolve' | 'reject' | 'refusal'
> {
  /** Whether to go on after the retries of a request are used up. Default: no. */
  readonly shouldRetry?: () => boolean;
}

/** Acks on their way to the broker. */
interface AckEntry extends BatchEntry<AckResult>, AckCallbacks {
  /** The items as JSON, separated by commas. */
  readonly text: string;
  /** Whether every item is `completed`. */
  readonly isCompletion: boolean;
}

/** Sends the acks of one client. */
export class Acks {
  readonly #connection: Connection;
  readonly #batchers = new Map<string | undefined, Batcher<AckResult, AckEntry>>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Queues acks behind the earlier ones of the group. Undefined is queue mode. */
  add(group: string | undefined, items: readonly AckItem[], callbacks: AckCallbacks): void {
    const text =
      items.length === 1
        ? encodeAck(items[0]!)
        : items.some((item) => item.jobMembers !== undefined)
          ? items.map(encodeAck).join(',')
          : JSON.stringify(items).slice(1, -1);
    const isCompletion = items.every((item) => item.status === 'completed');
    const { resolve, reject, refusal = NO_REFUSAL, shouldRetry = NO_RETRY } = callbacks;
    const entry = {
      text,
      size: text.length,
      count: items.length,
      isCompletion,
      resolve,
      reject,
      refusal,
      shouldRetry,
    };
    // Order matters only among the acks of one lease, and those come from one request of workerd.
    const key = ISOLATES_REQUESTS ? `${items[0]?.leaseId ?? mintId()} ${group}` : group;
    (this.#batchers.get(key) ?? this.#createBatcher(key, group)).add(entry);
  }

  /** Acks `items` together, and resolves with their results. */
  send(group: string | undefined, items: readonly AckItem[]): Promise<AckResult[]> {
    return new Promise((resolve, reject) =>
      this.add(group, items, {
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
    const { http, platform } = this.#connection;
    const head = group === undefined ? '' : `"consumerGroup":${JSON.stringify(group)},`;
    const batcher = new Batcher<AckResult, AckEntry>(
      platform,
      (entries) => {
        const text = entries.map((entry) => entry.text).join(',');
        // Any other status ends the lease, so its plain repeat would be reported as rejected.
        const isSafe = entries.every((entry) => entry.isCompletion);
        const request: Request = {
          method: 'POST',
          path: ACK_PATH,
          acceptsLate: true,
          isExpected: Array.isArray,
          body: `{${head}"acknowledgments":[${text}]}`,
          ...(isSafe ? { repeat: 'safe' } : { repeat: 'keyed', key: mintId() }),
        };
        const shouldRetry = (): boolean => entries.some((entry) => entry.shouldRetry?.());
        return sendPersistently(http, request, RETRY_MS, shouldRetry);
      },
      { onIdle: () => this.#batchers.delete(key) },
    );
    this.#batchers.set(key, batcher);
    return batcher;
  }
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

/** The group to name in a request; undefined for queue mode. */
export function groupName(group: string | null | undefined): string | undefined {
  return !group || group === QUEUE_MODE ? undefined : group;
}
