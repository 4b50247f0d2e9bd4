// Keeps a target current: it stores increments, and beside them takes full backups, merges and prunes (ADR 0073).

import type { Queen } from '@queen-ts/client';
import { CliError, describeFailure, EXIT } from '../../../conventions/exit.ts';
import { pause } from '../../../conventions/pause.ts';
import { formatBytes } from '../../../conventions/text.ts';
import { nameOf, readChains } from './chain.ts';
import type { ChainEnd } from './chain.ts';
import { uploadFull } from './full-upload.ts';
import type { FullStart } from './full-upload.ts';
import { compress } from './log-file.ts';
import { mergeIncrements } from './merge.ts';
import { digestOf, headerOf } from './pieces.ts';
import type { Increment } from './pieces.ts';
import { expiredFiles, spansOf } from './spans.ts';
import { requireSuccessor, WrongCluster } from './succession.ts';
import { AccessEnded } from './target.ts';
import type { BackupTarget } from './target.ts';

const PRUNE_MS = 3_600_000;

/** The steps between merges: 20 minutes at the default interval. */
const MERGE_STEPS = 600;

/** The time between prunings while writes fail. */
const MAKE_ROOM_MS = 60_000;

/** The pause after a failed full backup doubles up to this. */
const RETRY_MS_MAX = 300_000;

/** A chain that ends this far in the future was dated by a wrong clock. */
const CLOCK_ERROR_MS = 10_000;

type Source = Pick<Queen['admin'], 'backup' | 'backupIncrement'>;

/** The time of a {@link ChainWriter}. */
export interface WriterClock {
  monotonicMs(): number;
  wallMs(): number;
  pause(delayMs: number, signal: AbortSignal): Promise<void>;
}

const SYSTEM_CLOCK: WriterClock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  pause,
};

/** Options of a {@link ChainWriter}. */
export interface ChainWriterOptions {
  /** The client that is asked first. It stays with one member for as long as that member responds. */
  readonly admin: Source;
  /**
   * A client for each member's URL. They are tried in turn after a full backup has failed, and when
   * the member behind `admin` has compacted the entries that the chain needs next.
   */
  readonly members: readonly Source[];
  readonly target: BackupTarget;
  readonly intervalMs: number;
  readonly fullEveryMs: number;
  readonly keepMs: number;
  readonly bytesPerSecond: number | undefined;
  readonly signal: AbortSignal;
  /** Gets what the operator must know, and what only shows progress. */
  readonly say: (line: string) => void;
  readonly show: (line: string) => void;
}

/** The chain that is being written. */
interface OpenChain {
  readonly name: string;
  readonly clusterId: string;
  end: ChainEnd;
  /** The file that records `end`. */
  endFile: string;
  /** The moment of the newest full backup that leads to its end; undefined while there is none. */
  fullAtMs: number | undefined;
}

/** One run of `backup follow`. */
export class ChainWriter {
  readonly #options: ChainWriterOptions;
  readonly #clock: WriterClock;
  /** The name under which the members keep the entries that this target lacks. */
  readonly #hold: string;
  readonly #failed = new AbortController();
  #chain: OpenChain | undefined;
  #newestFolder: string | undefined;
  /** The full backup or pruning that runs beside the increments. It never rejects. */
  #task: Promise<void> | undefined;
  #retry = { atMs: 0, pauseMs: 0 };
  /** The full backups that have begun since the last complete one. */
  #fullAttempts = 0;
  #wasClockSetBack = false;
  #pruneAtMs = 0;
  /** The merge, which also runs during a long full backup. It never rejects. */
  #merging: Promise<void> | undefined;
  #stepsSinceMerge = 0;
  /** The pruning after a failed write. It never rejects. */
  #makingRoom: Promise<void> | undefined;
  #makeRoomAtMs = 0;
  /** The full backups whose upload has failed, by name. */
  readonly #abandoned = new Set<string>();
  /** The broker's clock is at least this far ahead of the monotonic clock. */
  #brokerOffsetMs = -Infinity;
  #hasStored = false;
  #problem: string | undefined;

  constructor(options: ChainWriterOptions, clock: WriterClock = SYSTEM_CLOCK) {
    this.#clock = clock;
    this.#hold = `backup-${digestOf(Buffer.from(options.target.name)).slice(0, 8)}`;
    this.#options = { ...options, signal: AbortSignal.any([options.signal, this.#failed.signal]) };
  }

  /** Runs until the signal. It rejects only for a refusal that comes before anything was stored, and with {@link AccessEnded} or {@link WrongCluster}. */
  async run(): Promise<void> {
    const { signal, intervalMs } = this.#options;
    await this.#resume();
    while (!signal.aborted) {
      const dueMs = this.#clock.monotonicMs() + intervalMs;
      const hasMore = await this.#step().catch((error: unknown) => this.#report(error));
      if (hasMore !== true)
        await this.#clock.pause(Math.max(0, dueMs - this.#clock.monotonicMs()), signal);
    }
    await this.#task;
    await this.#merging;
    await this.#makingRoom;
    this.#failed.signal.throwIfAborted();
  }

  async #resume(): Promise<void> {
    const { target, say } = this.#options;
    const chain = (await readChains(target)).at(-1);
    this.#newestFolder = chain?.name;
    if (chain?.end === undefined) return;
    for (const name of chain.sizes.keys()) if (name.endsWith('.partial')) await target.remove(name);
    for (const full of chain.fulls) if (!full.isComplete) this.#abandoned.add(full.name);
    this.#stepsSinceMerge =
      chain.logs.filter((it) => it.count === 1).length + chain.endFiles.length;
    const span = spansOf([chain]).at(-1);
    say(span?.fault ?? `continuing ${chain.name} after entry ${chain.end.index}`);
    this.#chain = {
      name: chain.name,
      clusterId: chain.clusterId,
      end: chain.end,
      endFile: chain.endFiles.at(-1)!,
      fullAtMs: span?.fault === undefined ? span?.full.atMs : undefined,
    };
  }

  /** Returns whether more entries are waiting. While increments fail, it starts no full backup. */
  async #step(): Promise<boolean> {
    const { fullEveryMs } = this.#options;
    const hasMore = this.#chain !== undefined && (await this.#storeIncrement(this.#chain));
    if (++this.#stepsSinceMerge >= MERGE_STEPS) this.#merge();
    if (this.#task !== undefined || this.#clock.monotonicMs() < this.#retry.atMs) return hasMore;
    const chain = this.#chain;
    // A restore stops at the first date in the future, so later moments need a full backup behind it.
    if (chain !== undefined && this.#wasClockSetBack) chain.fullAtMs = undefined;
    this.#wasClockSetBack = false;
    if (chain?.fullAtMs === undefined || chain.end.untilMs - chain.fullAtMs >= fullEveryMs)
      this.#start(this.#takeFull());
    else if (this.#clock.monotonicMs() >= this.#pruneAtMs)
      this.#start(this.#prune(chain.end.untilMs));
    return hasMore;
  }

  /** Each member compacts its log at its own time, so all are asked before a chain is given up. */
  async #findIncrement(chain: OpenChain): Promise<Increment | undefined> {
    const { admin, members, signal } = this.#options;
    const continues = ({ header }: Increment): boolean =>
      header.clusterId === chain.clusterId && header.afterTerm === chain.end.term;
    const first = await this.#readIncrement(admin, chain);
    if (continues(first)) return first;
    if (first.header.clusterId !== chain.clusterId || first.header.afterTerm !== null)
      return undefined;
    for (const member of members) {
      try {
        const other = await this.#readIncrement(member, chain);
        if (continues(other)) return other;
      } catch (error) {
        if (signal.aborted || describeFailure(error) === undefined) throw error;
      }
    }
    return undefined;
  }

  async #readIncrement(source: Source, chain: OpenChain): Promise<Increment> {
    const { signal } = this.#options;
    const { index: after, untilMs } = chain.end;
    const storedUntil = chain.fullAtMs && untilMs;
    const chunks: Uint8Array[] = [];
    for await (const chunk of source.backupIncrement({
      after,
      hold: this.#hold,
      signal,
      storedUntil,
    }))
      chunks.push(chunk);
    const bytes = Buffer.concat(chunks);
    const header = headerOf(bytes);
    if (header === undefined) throw new CliError('an increment arrived damaged', EXIT.BROKER);
    return { bytes, header };
  }

  async #storeIncrement(chain: OpenChain): Promise<boolean> {
    const { say, show } = this.#options;
    const { index: after, untilMs } = chain.end;
    const increment = await this.#findIncrement(chain);
    if (increment === undefined) {
      say(
        `the cluster's log does not continue ${chain.name}, which ends at ${new Date(untilMs).toISOString()}: starting a new chain`,
      );
      this.#chain = undefined;
      return false;
    }
    const { bytes, header } = increment;
    this.#noteBrokerTime(header.untilMs);
    if (header.lastIndex > after)
      await this.#write(nameOf.log(chain.name, header), await compress(bytes));
    const end = { index: header.lastIndex, term: header.lastTerm, untilMs: header.untilMs };
    const isSetBack = untilMs > Math.max(end.untilMs, this.#clock.wallMs()) + CLOCK_ERROR_MS;
    this.#wasClockSetBack ||= isSetBack;
    if (end.index > after || end.untilMs > untilMs || isSetBack) await this.#moveEnd(chain, end);
    if (this.#problem !== undefined) say('increments are being stored');
    this.#problem = undefined;
    if (this.#task === undefined) show(`stored up to ${new Date(end.untilMs).toISOString()}`);
    return header.hasMore;
  }

  /** Each end gets a new name, because R2 and Google Cloud Storage allow one write a second to a name. */
  async #moveEnd(chain: OpenChain, end: ChainEnd): Promise<void> {
    const [outdated, endFile] = [chain.endFile, nameOf.end(chain.name, end)];
    await this.#write(endFile, new Uint8Array());
    [chain.end, chain.endFile, this.#hasStored] = [end, endFile, true];
    // The next merge tries again and reports a failure. A target that refuses removals still gets its backups.
    await this.#options.target.remove(outdated).catch(() => undefined);
  }

  #merge(): void {
    if (this.#merging !== undefined) return;
    this.#stepsSinceMerge = 0;
    this.#merging = mergeIncrements(this.#options.target, this.#options.signal)
      .catch((error: unknown) => this.#report(error))
      .finally(() => (this.#merging = undefined));
  }

  async #takeFull(): Promise<void> {
    const { admin, members, target, bytesPerSecond, signal, say, show } = this.#options;
    // A member sends one backup at a time, and none while it repairs a segment.
    const attempt = this.#fullAttempts++;
    const source = attempt === 0 ? admin : members[attempt % members.length]!;
    let [chain, atMs] = [this.#chain, 0];
    let name: string | undefined;
    const onStart = async (start: FullStart): Promise<string> => {
      const { clusterId, lineage: _, ...end } = start;
      atMs = end.untilMs;
      this.#noteBrokerTime(atMs);
      if (chain === undefined) {
        await requireSuccessor(this.#options.target, start);
        const folder = nameOf.chain(atMs, clusterId, this.#newestFolder);
        this.#newestFolder = folder;
        const endFile = nameOf.end(folder, end);
        chain = { name: folder, clusterId, end, endFile, fullAtMs: undefined };
        await this.#write(endFile, new Uint8Array());
        [this.#chain, this.#hasStored] = [chain, true];
      }
      if (chain.clusterId !== clusterId)
        throw new CliError('the members belong to different clusters');
      say(`taking a full backup at entry ${end.index}`);
      name = nameOf.full(chain.name, end.index, atMs);
      // An idle cluster whose clock is ahead repeats a name, and this upload must not lose its parts.
      this.#abandoned.delete(name);
      await this.#makingRoom;
      return chain.name;
    };
    const onProgress = (size: number): void => show(`full backup: ${formatBytes(size)}`);
    const sizeBytes = await uploadFull(
      source.backup({ bytesPerSecond, hold: this.#hold, signal }),
      {
        target: { write: (file, bytes) => this.#write(file, bytes) },
        onStart,
        onProgress,
      },
    ).catch((error: unknown) => {
      if (name !== undefined) this.#abandoned.add(name);
      this.#makeRoomAtMs = 0;
      throw error;
    });
    chain!.fullAtMs = atMs;
    this.#fullAttempts = 0;
    say(`stored a full backup of ${formatBytes(sizeBytes)} in ${target.name}/${chain!.name}`);
    await this.#prune(chain!.end.untilMs);
  }

  /** On a full target the end of the chain stands still, so it cannot tell the time. */
  #noteBrokerTime(ms: number): void {
    this.#brokerOffsetMs = Math.max(this.#brokerOffsetMs, ms - this.#clock.monotonicMs());
  }

  /** Targets have no common error for being full, so any failed write starts a pruning. */
  async #write(name: string, bytes: Uint8Array): Promise<void> {
    const { target } = this.#options;
    try {
      await target.write(name, bytes);
    } catch (error) {
      this.#makeRoom();
      if (this.#hasStored) throw error;
      // A refusal of the first write ends the run, so this one cannot wait for the next step.
      await this.#makingRoom;
      await target.write(name, bytes);
    }
  }

  #makeRoom(): void {
    if (this.#makingRoom !== undefined || this.#clock.monotonicMs() < this.#makeRoomAtMs) return;
    this.#makeRoomAtMs = this.#clock.monotonicMs() + Math.min(MAKE_ROOM_MS, this.#options.keepMs);
    this.#makingRoom = this.#prune(this.#clock.monotonicMs() + this.#brokerOffsetMs)
      .catch((error: unknown) => {
        // The failed write already reports what is wrong with the target.
        if (describeFailure(error) === undefined) this.#failed.abort(error);
      })
      .finally(() => (this.#makingRoom = undefined));
  }

  /** It takes the earlier of the two clocks, so that one wrong clock deletes nothing early. */
  async #prune(brokerNowMs: number): Promise<void> {
    const { target, keepMs, signal, say } = this.#options;
    this.#pruneAtMs = this.#clock.monotonicMs() + Math.min(PRUNE_MS, keepMs);
    const abandoned = new Set(this.#abandoned);
    const chains = await readChains(target);
    const names = new Set([
      ...expiredFiles(chains, Math.min(brokerNowMs, this.#clock.wallMs()) - keepMs),
      ...chains
        .flatMap(({ fulls }) => fulls)
        .flatMap((it) => (!it.isComplete && abandoned.has(it.name) ? it.files : [])),
    ]);
    for (const name of names) {
      if (signal.aborted) return;
      await target.remove(name);
    }
    for (const name of abandoned) this.#abandoned.delete(name);
    if (names.size > 0) say(`pruned ${names.size} files`);
  }

  #start(task: Promise<void>): void {
    const failed = (error: unknown): number => {
      this.#report(error);
      return Math.min(RETRY_MS_MAX, 2 * this.#retry.pauseMs + this.#options.intervalMs);
    };
    this.#task = task
      .then(() => 0, failed)
      .then((pauseMs) => {
        this.#retry = { pauseMs, atMs: this.#clock.monotonicMs() + pauseMs };
        this.#task = undefined;
      });
  }

  #report(error: unknown): void {
    const { signal, say } = this.#options;
    const failure = describeFailure(error);
    if (signal.aborted) return;
    if (
      failure === undefined ||
      error instanceof AccessEnded ||
      error instanceof WrongCluster ||
      (!this.#hasStored && failure.exitCode !== EXIT.BROKER)
    )
      return this.#failed.abort(error);
    // The same failure names another file each time.
    const problem = failure.message.replaceAll(/[\da-f]+/g, '');
    if (problem !== this.#problem) say(`${failure.message}; trying again`);
    this.#problem = problem;
  }
}
