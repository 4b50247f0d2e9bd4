// The relay's connection. Each call is one transaction in one round trip. So a frozen relay holds no lock, and a pooler
// in transaction mode works.

import { SYSTEM_TIMERS } from '../platform/time.ts';
import type { PostgresClient } from './postgres.ts';
import { timeLimit } from './sql.ts';

const TIMEOUT_MS = { min: 3000, max: 60_000 };

/** A statement may take this many times as long as the slowest recent one, whose time counts half after a minute. */
const SLOWEST = { factor: 3, halfLifeMs: 60_000 };

/** The server gets this long to report its own timeout. */
const REPORT_MS = 500;

const QUERY_CANCELED = '57014';

/** The relay must cause no serialization failure. */
const ISOLATION = 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED;';

/**
 * The table's size changes faster than its statistics, so the planner is
 * told to use the indexes. A deletion must be durable before the broker forgets that its rows were sent.
 */
const SETTINGS = `SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off; SET LOCAL jit = off;
  SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off';`;

/** How long a statement may take: seconds, to notice a silent connection, and longer on a database that is slow. */
export class StatementTimeout {
  #slowestMs = 0;
  #slowestAtMs = 0;
  /** It starts at its maximum, because a relay gives up if its first statements fail. */
  #backoffMs = TIMEOUT_MS.max;

  get ms(): number {
    const ms = Math.max(TIMEOUT_MS.min, SLOWEST.factor * this.#recentMs(), this.#backoffMs);
    return Math.ceil(Math.min(ms, TIMEOUT_MS.max));
  }

  onResponse(elapsedMs: number): void {
    if (elapsedMs > this.#recentMs())
      [this.#slowestMs, this.#slowestAtMs] = [elapsedMs, SYSTEM_TIMERS.now()];
  }

  onTimeout(): void {
    this.#backoffMs = 2 * this.ms;
  }

  /** Call it when all statements of a round have succeeded. */
  onProgress(): void {
    this.#backoffMs = 0;
  }

  #recentMs(): number {
    return this.#slowestMs / 2 ** ((SYSTEM_TIMERS.now() - this.#slowestAtMs) / SLOWEST.halfLifeMs);
  }
}

/** One connection. After a timeout it is closed. */
export class Session {
  readonly #client: PostgresClient;
  readonly #timeout: StatementTimeout;

  constructor(client: PostgresClient, timeout: StatementTimeout) {
    this.#client = client;
    this.#timeout = timeout;
  }

  /** The rows of one statement. */
  async run<T>(statement: string): Promise<T[]> {
    return (await this.runAll([statement]))[0] as T[];
  }

  /** The rows of each statement. Each has a snapshot of its own. */
  async runAll(statements: readonly string[]): Promise<unknown[][]> {
    const [{ ms }, startMs] = [this.#timeout, SYSTEM_TIMERS.now()];
    let isSilent = false;
    const cancel = SYSTEM_TIMERS.schedule(ms + REPORT_MS, () => {
      isSilent = true;
      this.close();
    });
    try {
      // The limit ends a statement that the relay has given up.
      const text = `${ISOLATION} ${timeLimit(ms)} ${SETTINGS} ${statements.join(';')}`;
      // For several statements, `pg` gives a list of results.
      const results = [await this.#client.query(text)].flat();
      this.#timeout.onResponse(SYSTEM_TIMERS.now() - startMs);
      return results.slice(-statements.length).map(({ rows }) => rows);
    } catch (cause) {
      if (isSilent || (cause as { code?: string }).code === QUERY_CANCELED)
        this.#timeout.onTimeout();
      throw isSilent ? new Error(`it has not responded within ${ms} ms`, { cause }) : cause;
    } finally {
      cancel();
    }
  }

  /** A statement that is running fails at once. */
  close(): void {
    void this.#client.end();
  }
}
