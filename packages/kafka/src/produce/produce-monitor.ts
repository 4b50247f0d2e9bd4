// Counts what becomes of batches, and warns of what an operator must know: refusals that a client will not retry, and
// topics whose keys are not entities.

import type { BatchResult } from '@queen-ts/protocol';
import { count } from '../port/counters.ts';
import type { Failure } from '../port/errors.ts';
import type { Port } from '../port/route.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Job } from './produce-call.ts';

/** The keys of a topic are judged after this many records. */
const KEYS_WINDOW = 50_000;

/** The part of them that must have created a partition for a warning. */
const NEW_KEYS_SHARE = 0.9;

const TOPICS_WATCHED_MAX = 1024;

const ERROR_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(ERROR).map(([name, code]) => [code, name.toLowerCase()]),
);

/** Errors that pass by themselves. */
const NOT_LOGGED: ReadonlySet<number> = new Set([
  ERROR.UNKNOWN_TOPIC_OR_PARTITION,
  ERROR.NOT_LEADER_OR_FOLLOWER,
  ERROR.REQUEST_TIMED_OUT,
]);

/** The longest valid name of a topic. */
const TOPIC_LENGTH_MAX = 249;

/** Watches the batches of one node. */
export class ProduceMonitor {
  readonly #port: Port;
  /** By tenant and topic. A window begins with a batch that creates a partition. */
  readonly #windows = new Map<string, { records: number; newPartitions: number }>();

  constructor(port: Port) {
    this.#port = port;
  }

  /** Notes a batch of `records` that was stored now or before. */
  noteStored(job: Job, records: number, { verdict, newPartitions }: BatchResult): void {
    const { counters } = this.#port;
    count(counters.batches, verdict);
    if (verdict !== 'stored') return;
    counters.producedRecords += records;
    const tenant = job.call.context.access?.tenant;
    const key = tenant === undefined ? job.topic : `${tenant} ${job.topic}`;
    let window = this.#windows.get(key);
    if (window === undefined) {
      if (newPartitions === 0) return;
      if (this.#windows.size === TOPICS_WATCHED_MAX) this.#windows.clear();
      this.#windows.set(key, (window = { records: 0, newPartitions: 0 }));
    }
    window.records += records;
    window.newPartitions += newPartitions;
    if (window.records < KEYS_WINDOW) return;
    this.#windows.delete(key);
    if (window.newPartitions < window.records * NEW_KEYS_SHARE) return;
    this.#port.warnings.warn(
      'new_keys',
      { tenant, topic: job.topic, ...window },
      'nearly every Kafka record has a new key, and each key is a partition in memory: ' +
        'if keys do not repeat, set the topic config queen.keys=ignore',
    );
  }

  /** Notes a batch that has failed. */
  noteFailed({ call, topic }: Job, { errorCode, errorMessage }: Failure): void {
    const error = ERROR_NAMES.get(errorCode)!;
    count(this.#port.counters.batches, error);
    if (NOT_LOGGED.has(errorCode) || call.hasLoggedFailure) return;
    call.hasLoggedFailure = true;
    const { clientId, access } = call.context;
    this.#port.warnings.warn(
      error,
      { clientId, tenant: access?.tenant, topic: topic.slice(0, TOPIC_LENGTH_MAX), error },
      `a Kafka record batch was refused: ${errorMessage}`,
    );
  }
}
