// The life of a node that was seeded from a source: it follows, stops for a promotion or joins one, and afterwards
// fences the source if that comes back (ADR 0097).

import { formatTimestampMs } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import type { Mirror, NodeBroker, NodeId, Scheduler } from '@queen-ts/cluster';
import type { Message } from '@queen-ts/raft';
import type { DataDirectory, MirrorFile } from '@queen-ts/storage';
import type { Logger } from 'pino';
import type { SourceSettings } from '../../config/link-settings.ts';
import type { Edge } from '../../edge.ts';
import type {
  FollowerStatus,
  LinkQuery,
  LinkReport,
  LinkStatus,
  StandbyNode,
} from '../../monitoring/link-status.ts';
import { isUnavailable } from '../../monitoring/monitor.ts';
import { Follower } from './follower.ts';
import { pause } from './pause.ts';
import { beginPromotion, conflict, interrupted } from './promotion.ts';
import { SourceError } from './source-client.ts';
import type { SourceClient } from './source-client.ts';

/** How long a request waits for its promotion, and the founder campaigns. */
const PROMOTION_MS = 10_000;
const POLL_MS = 20;
const WATCH_MS = 500;

const STOPPED =
  'a promotion has begun, so this node no longer copies: repeat `queen-ts standby promote`, or seed the standby anew';
const WRITABLE =
  'standby: the former source responds without a fence, so both sites take writes: stop it, or run `queen-ts standby fence` on it';

/** Dependencies of a {@link Standby}. */
export interface StandbyParts {
  readonly local: NodeBroker;
  readonly file: MirrorFile;
  /** Replaces the file durably. */
  readonly save: (file: MirrorFile) => Promise<void>;
  readonly directory: Pick<DataDirectory, 'identity'>;
  readonly source: SourceSettings | undefined;
  readonly connect: (source: SourceSettings, signal: AbortSignal) => SourceClient;
  readonly freeBytes: () => number;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly log: Logger;
}

/** One node of a standby, or of the cluster that it was promoted to. */
export class Standby implements StandbyNode {
  readonly #parts: StandbyParts;
  readonly #running = new AbortController();
  readonly #copying = new AbortController();
  readonly #client: SourceClient | undefined;
  #file: MirrorFile;
  #saved: Promise<void> = Promise.resolve();
  /** Whether the own term is durable, so that the node may vote. */
  #mayVote: boolean;
  /** The term of the leader whose fork was compared with this log. */
  #joinedTerm = 0;
  #isJoining = false;
  #isBeyondFork = false;
  #edge: Edge | undefined;
  #follower: Follower | undefined;
  #isSourceWritable: boolean | undefined;
  #cancelFoundingTimer: (() => void) | undefined;

  constructor(parts: StandbyParts) {
    this.#parts = parts;
    this.#file = parts.file;
    this.#mayVote = parts.file.ownTerm !== undefined;
    this.#client = parts.source && parts.connect(parts.source, this.#running.signal);
  }

  get isStandby(): boolean {
    return this.#parts.local.mirror?.isStandby === true;
  }

  /** Lets the node take part in a promotion. Call it before the member starts. */
  attach(edge: Edge): void {
    this.#edge = edge;
  }

  /** Starts to follow or watch the source. Call it once the member has started. */
  start(): void {
    const { local, log } = this.#parts;
    const { sourceId, ownTerm, halted } = this.#file;
    const client = this.#client;
    if (halted !== undefined) log.error(`standby: ${halted}`);
    if (client === undefined) return;
    this.#watch(client).catch((error: unknown) => local.fail(error));
    if (local.isMirror !== true || ownTerm !== undefined || halted !== undefined) return;
    const { keyId, readKeyIds } = this.#edge!.encryption;
    const keyIds = [keyId ?? '', ...readKeyIds];
    const halt = (reason: string): Promise<void> => this.#halt(reason);
    const mirror = this.#mirror;
    this.#follower = new Follower({ ...this.#parts, mirror, client, sourceId, keyIds, halt });
    this.#follower.run(this.#copying.signal).catch((error: unknown) => local.fail(error));
  }

  /** Resolves when nothing writes to the directory any more. Idempotent. */
  async stop(): Promise<void> {
    this.#copying.abort();
    this.#running.abort();
    this.#cancelFoundingTimer?.();
    await this.#saved.catch(() => {});
  }

  status(): Partial<LinkStatus> {
    if (!this.isStandby) return { sourceWritable: this.#isSourceWritable };
    const { directory, source } = this.#parts;
    const { forkIndex: index, lastTerm: term, copiedUntilUs } = this.#mirror;
    return {
      id: directory.identity.incarnation.toString(16),
      name: source?.name,
      source: this.#file.sourceId,
      sinceUs: this.#file.seededAtUs,
      position: { index, term, nowUs: copiedUntilUs },
      copiedUntil: formatTimestampMs(copiedUntilUs),
      configuredSource: source?.urls ?? [],
      follower: this.#followerStatus(),
    };
  }

  async respond({
    step,
    isSourceGone,
    voters = [],
  }: LinkQuery): Promise<Omit<LinkReport, 'status'>> {
    const { local, directory } = this.#parts;
    if (isSourceGone === true) this.#save({ fencesSource: true });
    if (step !== undefined && local.isMirror === true) await this.#stopCopying();
    if (step === 'found' && local.isMirror === true) {
      const end = this.#mirror.found(new Map(voters.map(([id, disk]) => [id as NodeId, disk])));
      this.#cancelFoundingTimer?.();
      if (!this.#running.signal.aborted)
        this.#cancelFoundingTimer = this.#parts.scheduler.after(PROMOTION_MS * 1000, end);
    }
    return local.isMirror === true
      ? { mirror: { incarnation: directory.identity.incarnation } }
      : {};
  }

  async promote(isForced: boolean): Promise<void> {
    const { clock, scheduler } = this.#parts;
    const { sourceId, halted } = this.#file;
    // Entries beyond a fork and entries of a source that lost its history are a valid prefix, but rarely the wanted one.
    if (halted !== undefined && !isForced) throw conflict(`this node is halted: ${halted}`);
    const keyProblem = this.#follower?.keyProblem;
    await beginPromotion(
      { monitor: this.#edge!.monitor, client: this.#client, sourceId, keyProblem },
      isForced,
    );
    const giveUpUs = clock.monotonicUs() + PROMOTION_MS * 1000;
    while (this.isStandby) {
      if (clock.monotonicUs() >= giveUpUs || this.#running.signal.aborted) throw interrupted();
      await pause(scheduler, POLL_MS);
    }
  }

  /** Decides which Raft messages the node gets. Their senders repeat those that it drops. */
  readonly admits = (message: Message): boolean => {
    if (this.#parts.local.isMirror !== true) return true;
    const { kind, from, term } = message;
    if (kind === 'voteRequest' || kind === 'voteReply') return this.#mayVote;
    if (kind !== 'append' && kind !== 'heartbeat') return false;
    if (term === this.#joinedTerm) return true;
    if (!this.#isJoining && !this.#isBeyondFork) {
      this.#isJoining = true;
      this.#join(from, term)
        .catch((error: unknown) => isUnavailable(error) || this.#parts.local.fail(error))
        .finally(() => (this.#isJoining = false));
    }
    return false;
  };

  get #mirror(): Mirror {
    return this.#parts.local.mirror!;
  }

  /** Only a majority elects a leader, so its message proves that the standby was promoted. */
  async #join(leader: NodeId, term: number): Promise<void> {
    const { position } = (await this.#edge!.monitor.ask(leader, 'link', {})).status;
    if (position === undefined || this.#parts.local.isMirror !== true) return;
    const { forkIndex } = this.#mirror;
    if (forkIndex > position.index) {
      this.#isBeyondFork = true;
      return this.#halt(
        `the other nodes were promoted after entry ${position.index} of the source, but this node has copied up to ${forkIndex}. Its data directory has those writes: move it away, start the node with QUEEN_RAFT_JOIN=true, and run \`queen-ts cluster replace ${this.#parts.local.raftStatus.id}\``,
      );
    }
    await this.#stopCopying();
    this.#joinedTerm = term;
  }

  async #stopCopying(): Promise<void> {
    this.#copying.abort();
    if (this.#file.ownTerm === undefined) this.#save({ ownTerm: this.#mirror.stop() });
    await this.#saved;
    this.#mayVote = true;
  }

  async #halt(reason: string): Promise<void> {
    this.#copying.abort();
    if (reason === this.#file.halted) return;
    this.#parts.log.error(`standby: ${reason}`);
    this.#save({ halted: reason });
    await this.#saved;
  }

  /** Await `#saved` afterwards. A failed write stops the node. */
  #save(change: Partial<MirrorFile>): void {
    if (this.#running.signal.aborted) throw interrupted();
    const file = { ...this.#file, ...change };
    this.#file = file;
    this.#saved = this.#saved.then(() => this.#parts.save(file));
    this.#saved.catch((error: unknown) => this.#parts.local.fail(error));
  }

  #followerStatus(): FollowerStatus {
    const { local, clock } = this.#parts;
    const { ownTerm, halted = ownTerm === undefined ? undefined : STOPPED } = this.#file;
    const status = this.#follower?.status() ?? {
      state: 'idle',
      source: null,
      scanned: local.replica.appliedIndex,
      sourceApplied: null,
      lagEntries: null,
      lagMs: Math.max(0, Math.floor((clock.wallUs() - this.#mirror.copiedUntilUs) / 1000)),
      lastAnswerMs: null,
      entries: 0,
      error: this.#client === undefined ? 'this node copies nothing: set QUEEN_LINK_SOURCE' : null,
    };
    return halted === undefined ? status : { ...status, state: 'halted', error: halted };
  }

  /** False if the source stays writable. An operator who forced a promotion beside a running source may want both. */
  async #fence(client: SourceClient, url: string): Promise<boolean> {
    const { directory, log } = this.#parts;
    if (this.#file.fencesSource !== true) return false;
    try {
      await client.fence(url, this.#file.sourceId, directory.identity.incarnation.toString(16));
    } catch (error) {
      // Another node may have been first.
      if (error instanceof SourceError) return (await client.facts(url)).fenced;
      throw error;
    }
    log.warn(
      { source: url },
      'standby: fenced the former source, which may have writes that this cluster lacks',
    );
    return true;
  }

  /** A source that was unreachable could not be fenced, and may come back with clients of its own. */
  async #watch(client: SourceClient): Promise<void> {
    const { signal } = this.#running;
    const isWritable = async (url: string): Promise<boolean> => {
      try {
        const { clusterId, fenced, handedOver = fenced } = await client.facts(url);
        if (clusterId !== this.#file.sourceId || handedOver) return false;
        // Also behind an operator's fence, which keeps readers waiting and is lifted without `--force`.
        return !(await this.#fence(client, url)) && !fenced;
      } catch (error) {
        if (error instanceof SourceError) return false;
        throw error;
      }
    };
    while (!signal.aborted) {
      if (!this.isStandby) {
        const isFound = (await Promise.all(client.urls.map(isWritable))).includes(true);
        if (isFound && this.#isSourceWritable !== true) this.#parts.log.error(WRITABLE);
        this.#isSourceWritable = isFound;
      }
      await pause(this.#parts.scheduler, WATCH_MS, signal);
    }
  }
}
