// Copies the source's entries into a mirror. It asks for the next entries while the disk writes the last ones.

import type { Clock } from '@queen-ts/base';
import type { Mirror, NodeBroker, Scheduler } from '@queen-ts/cluster';
import type { Logger } from 'pino';
import type { FollowerStatus } from '../../monitoring/link-status.ts';
import { pause } from './pause.ts';
import { SourceError } from './source-client.ts';
import type { Copies, SourceClient } from './source-client.ts';

/** The least time between two requests of a mirror that keeps up. Fewer requests cost the source less CPU time. */
const INTERVAL_MS = 50;

/** The pause after every node of the source has failed. */
const RETRY_MS = 500;

/** How long one wait for the disk lasts before the loop looks whether it should end. */
const DISK_WAIT_US = 1_000_000;

/** A mirror leaves this much of its disk for checkpoints and for moving messages. */
const FREE_BYTES_MIN = 64 * 1024 * 1024;

/** The remedy for a mirror that cannot go on. */
const RESEED = 'stop this node, move its data directory away, and start it again';

/** Dependencies of a {@link Follower}. */
export interface FollowerParts {
  readonly local: NodeBroker;
  readonly mirror: Mirror;
  readonly client: SourceClient;
  readonly sourceId: string;
  readonly keyIds: readonly string[];
  readonly freeBytes: () => number;
  /** Ends the copying for good. */
  readonly halt: (reason: string) => Promise<void>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly log: Logger;
}

/** A problem that lasts until an operator acts, unless another node of the source does better. */
class DeadEnd extends SourceError {}

/** One mirror's loop. */
export class Follower {
  readonly #parts: FollowerParts;
  /** The last failure of each URL since entries were last confirmed. */
  readonly #failures = new Map<string, SourceError>();
  #turn: number;
  /** Resolves when the entries that were handed to the mirror are applied. */
  #applied: Promise<void> = Promise.resolve();
  #heard: { readonly url: string; readonly atUs: number; readonly endIndex: number } | undefined;
  /** The mirror has every write that the source acknowledged before this time, on this node's monotonic clock. */
  #currentAtUs: number | undefined;
  #entryCount = 0;
  #keyProblem: string | undefined;
  #told = '';

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    // Mirrors begin at different members.
    this.#turn = parts.local.raftStatus.id - 1;
  }

  status(): FollowerStatus {
    const { local, mirror, client, clock } = this.#parts;
    const heard = this.#heard;
    const scanned = local.replica.appliedIndex;
    const lagUs =
      this.#currentAtUs === undefined
        ? clock.wallUs() - mirror.copiedUntilUs
        : clock.monotonicUs() - this.#currentAtUs;
    const failures = [...this.#failures.values()];
    const isFailing = failures.length === new Set(client.urls).size;
    const isHalted = isFailing && failures.every((it) => it instanceof DeadEnd);
    const telling = failures.find((it) => it.isFromBroker) ?? failures[0];
    return {
      state: isHalted ? 'halted' : isFailing || heard === undefined ? 'waiting' : 'following',
      source: heard?.url ?? null,
      scanned,
      sourceApplied: heard?.endIndex ?? null,
      lagEntries: heard === undefined ? null : Math.max(0, heard.endIndex - scanned),
      lagMs: Math.max(0, Math.floor(lagUs / 1000)),
      lastAnswerMs:
        heard === undefined ? null : Math.floor((clock.monotonicUs() - heard.atUs) / 1000),
      entries: this.#entryCount,
      error: (isFailing ? telling?.message : undefined) ?? this.#keyProblem ?? null,
    };
  }

  /** Names the source's keys that this node lacks, if there are any. */
  get keyProblem(): string | undefined {
    return this.#keyProblem;
  }

  /** Copies until `signal` aborts. From that moment it hands the mirror nothing more. */
  async run(signal: AbortSignal): Promise<void> {
    const { client, clock, scheduler } = this.#parts;
    while (!signal.aborted) {
      const url = client.urls[this.#turn % client.urls.length]!;
      const startUs = clock.monotonicUs();
      let pauseMs = 0;
      try {
        const hasMore = await this.#pull(url, signal);
        this.#failures.clear();
        if (!hasMore) pauseMs = INTERVAL_MS - (clock.monotonicUs() - startUs) / 1000;
      } catch (error) {
        if (!(error instanceof SourceError)) throw error;
        if (this.#failures.has(url)) pauseMs = RETRY_MS / client.urls.length;
        this.#failures.set(url, error);
        this.#turn += 1;
      }
      if (signal.aborted) return;
      this.#tell();
      if (pauseMs > 0) await pause(scheduler, pauseMs, signal);
    }
  }

  /** Resolves with whether the source has more entries already. */
  async #pull(url: string, signal: AbortSignal): Promise<boolean> {
    const { local, mirror, client, clock, freeBytes, keyIds } = this.#parts;
    if (freeBytes() < FREE_BYTES_MIN)
      throw new SourceError('the disk of this node is full: make it larger');
    const { header, entries } = await client.entries(
      url,
      local.raftStatus.lastIndex,
      local.replica.appliedIndex,
    );
    const atUs = clock.monotonicUs();
    await this.#applied;
    if (signal.aborted) return true;
    const evidence = this.#check(url, header);
    if (evidence !== undefined) {
      await this.#parts.halt(
        `the source has another history than this node, probably because it was started from older copies: ${evidence}. To follow it, ${RESEED}`,
      );
      return true;
    }
    mirror.copy(entries);
    this.#entryCount += entries.length;
    this.#heard = { url, atUs, endIndex: header.endIndex };
    const missing = header.keyIds.filter((id) => !keyIds.includes(id));
    this.#keyProblem =
      missing.length === 0
        ? undefined
        : `this node lacks the source's encryption key ${missing.join(', ')}, so it could not deliver what it copies: set QUEEN_ENCRYPTION_KEY and QUEEN_ENCRYPTION_READ_KEYS as on the source`;
    this.#applied = this.#confirmWhenApplied(header, atUs, signal);
    if (header.isConfirmed || header.hasMore) return header.hasMore;
    throw new SourceError(`${url} has no leader, so it may lack the newest writes`);
  }

  /** Throws if the entries are of no use. Returns the evidence if the source contradicts this node. */
  #check(url: string, header: Copies['header']): string | undefined {
    const { local, mirror, sourceId } = this.#parts;
    const { clusterId, dataVersion, afterIndex, afterTerm, appliedIndex } = header;
    if (clusterId !== sourceId) {
      throw new DeadEnd(
        `${url} belongs to cluster ${clusterId}, but this node is a copy of ${sourceId}: correct QUEEN_LINK_SOURCE. To follow that cluster instead, ${RESEED}`,
      );
    }
    if (dataVersion > local.versions.range.max)
      throw new SourceError(`${url} is at cluster version ${dataVersion}: upgrade this node`);
    if (afterTerm !== null) return mirror.contradiction(header);
    if (afterIndex <= appliedIndex)
      throw new DeadEnd(
        `${url} no longer has the entries after ${afterIndex}. To seed anew, ${RESEED}`,
      );
    if (header.isConfirmed)
      return `its log ends at entry ${appliedIndex}, and this node's at ${afterIndex}`;
    throw new SourceError(`${url} does not have entry ${afterIndex}`);
  }

  async #confirmWhenApplied(
    header: Copies['header'],
    atUs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { local, mirror, clock, scheduler } = this.#parts;
    while (!(await local.applied(header.lastIndex, clock.monotonicUs() + DISK_WAIT_US))) {
      if (signal.aborted) return;
      // A stalled disk and a failed node end the wait at once.
      await pause(scheduler, INTERVAL_MS);
    }
    if (!header.isConfirmed && !header.hasMore) return;
    mirror.confirm(header.untilMs * 1000);
    // A difference of the source's own times, so the lag does not depend on the two sites' clocks.
    this.#currentAtUs = atUs - (header.nowMs - header.untilMs) * 1000;
  }

  #tell(): void {
    const { state, error } = this.status();
    const text = error ?? (state === 'following' ? 'following the source' : this.#told);
    if (text === this.#told) return;
    this.#told = text;
    this.#parts.log[error === null ? 'info' : 'warn']({ state }, `standby: ${text}`);
  }
}
