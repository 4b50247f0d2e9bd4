// Reads and checks the files of a target, for a verification or a restore.

import { CliError } from '../../../conventions/exit.ts';
import { batchesOf } from './batches.ts';
import { nameOf, readChains } from './chain.ts';
import type { Chain, Full, LogFile } from './chain.ts';
import { decodeLogFile } from './log-file.ts';
import { digestOf, lengthOf, parseRecord } from './pieces.ts';
import type { Increment } from './pieces.ts';
import { logsOf, spansOf } from './spans.ts';
import type { Faults, Span } from './spans.ts';
import type { BackupTarget } from './target.ts';

/** How often a reader lists the target again, because a running backup may have pruned what it misses. */
const RELISTINGS_MAX = 5;

/** Reads the chains of a target. A read that meets damage notes it and ends early. */
export class ChainReader {
  readonly faults: Faults = new Map();
  readonly #target: BackupTarget;
  readonly #onRead: (sizeBytes: number) => void;
  /** The full backups and increments that `checkAll` has read. */
  readonly #checked = new Set<string>();
  #chains: readonly Chain[];
  /** The listing in which the replacements of merged increments are looked up. */
  #latest: readonly Chain[];
  #relistings = 0;

  constructor(target: BackupTarget, chains: readonly Chain[], onRead: (sizeBytes: number) => void) {
    this.#target = target;
    this.#chains = this.#latest = chains;
    this.#onRead = onRead;
  }

  /** The spans of the full backups in which no fault was found. */
  spans(): Span[] {
    return spansOf(this.#chains, this.faults);
  }

  /**
   * Lists the target again if there are problems, and returns whether one has gone. Pruning removes the list of a full backup
   * before its parts and increments, so a file that is still needed remains a problem.
   */
  async forgetPruned(): Promise<boolean> {
    const before = this.problems();
    if (before.length === 0 || this.#relistings++ >= RELISTINGS_MAX) return false;
    this.#chains = this.#latest = await readChains(this.#target);
    for (const name of this.faults.keys()) {
      const isListed = this.#chains.some(
        ({ sizes }) => sizes.has(name) || sizes.has(`${name}.json`),
      );
      if (!isListed) this.faults.delete(name);
    }
    const after = new Set(this.problems());
    return before.some((it) => !after.has(it));
  }

  /** The span that restores a moment, or without one the newest state. Throws with what can be restored instead. */
  spanAt(atMs = Infinity): Span {
    const spans = this.spans();
    const newest = this.#chains.findLast(({ fulls }) => fulls.some(({ isComplete }) => isComplete));
    const earlier = spans.filter(({ full }) => full.atMs <= atMs);
    const span = earlier.findLast((it) =>
      atMs === Infinity ? it.chain === newest && it.fault === undefined : it.untilMs >= atMs,
    );
    if (span === undefined) throw this.refusal(atMs);
    return span;
  }

  /** The faults that were found, and those that the listing shows. */
  problems(): string[] {
    const fulls = this.#chains.flatMap((chain) => chain.fulls);
    // Beside a complete full backup, one without its list is an upload that runs or was interrupted.
    const unlisted = fulls.some(({ isComplete }) => isComplete) ? [] : fulls;
    return [
      ...new Set([
        ...unlisted.map(({ name }) => `${name}.json is missing, or its upload has not finished`),
        ...this.faults.values(),
        ...this.spans().flatMap(({ fault }) => fault ?? []),
      ]),
    ];
  }

  /** The error that names the faults, and the moment nearest to `atMs` that can be restored. */
  refusal(atMs = Infinity): CliError {
    const spans = this.spans();
    const lastMs = Math.max(
      ...spans.filter(({ full }) => full.atMs <= atMs).map(({ untilMs }) => untilMs),
    );
    const [which, ms] = lastMs > 0 ? ['last', lastMs] : ['first', spans[0]?.full.atMs];
    const advice =
      ms === undefined
        ? 'no complete full backup is there'
        : `the ${which} moment that can be restored is --at ${new Date(ms).toISOString()}`;
    const wanted = atMs === Infinity ? [] : [`${new Date(atMs).toISOString()} cannot be restored`];
    return new CliError(
      `${this.#target.name}: ${[...wanted, ...this.problems().slice(0, 10), advice].join('; ')}`,
    );
  }

  /** Checks that every part of the full backups is there, without reading the parts. */
  async checkLists(): Promise<void> {
    const check = async ({ chain, full }: Span): Promise<void> => {
      const files = (await this.#digestsOf(full)).map((_, number) =>
        nameOf.part(full.name, number),
      );
      const missing = files.find((file) => !chain.sizes.has(file));
      if (missing !== undefined) this.#fault(full.name, missing, undefined);
    };
    for (const batch of batchesOf(spansOf(this.#chains))) await Promise.all(batch.map(check));
    if (await this.forgetPruned()) await this.checkLists();
  }

  /** Reads every file. */
  async checkAll(): Promise<void> {
    const isNew = ({ name }: Full | LogFile): boolean => !this.#checked.has(name);
    for (const chain of this.#chains) {
      const fulls = chain.fulls.filter((it) => it.isComplete && isNew(it));
      const logs = chain.logs.filter(isNew);
      for (const full of fulls) for await (const _ of this.parts(full));
      for await (const _ of this.#increments(chain, logs));
      for (const { name } of [...fulls, ...logs]) this.#checked.add(name);
    }
    if (await this.forgetPruned()) await this.checkAll();
  }

  /** The input of the broker's program: see its `chain-input.ts`. It lacks its end if a file is damaged. */
  async *framesOf(span: Span, atMs = Infinity): AsyncGenerator<Uint8Array> {
    const { chain, full } = span;
    // Even the first moment needs increments: release 0.3.0 named a full backup after a later write than its last.
    const all = logsOf(span, this.faults);
    const logs = all.slice(0, all.findIndex(({ untilMs }) => untilMs >= atMs) + 1 || all.length);
    for await (const part of this.parts(full)) yield* [lengthOf(part.length), part];
    if (this.faults.has(full.name)) return;
    yield lengthOf(0);
    let { index } = full;
    for await (const increment of this.#increments(chain, logs)) {
      if (increment === undefined) return;
      const { header, bytes } = increment;
      if (header.lastIndex <= index) continue;
      yield* [lengthOf(bytes.length), bytes, lengthOf(0)];
      index = header.lastIndex;
      if (header.untilMs >= atMs || index >= logs.at(-1)!.lastIndex) break;
    }
    yield lengthOf(0);
  }

  async #digestsOf({ name }: Full): Promise<readonly string[]> {
    const list = await this.#read(`${name}.json`);
    return (
      parseRecord<{ parts: string[] }>(list)?.parts ?? this.#fault(name, `${name}.json`, list) ?? []
    );
  }

  /** Yields the checked parts of a full backup. */
  async *parts(full: Full): AsyncGenerator<Buffer> {
    const { name } = full;
    for (const [number, digest] of (await this.#digestsOf(full)).entries()) {
      const file = nameOf.part(name, number);
      const bytes = await this.#read(file);
      if (bytes === undefined || digestOf(bytes) !== digest) return this.#fault(name, file, bytes);
      yield bytes;
    }
  }

  /** Yields undefined for a fault. If a running backup has merged a file meanwhile, the merged file is read in its place. */
  async *#increments(
    chain: Chain,
    logs: readonly LogFile[],
  ): AsyncGenerator<Increment | undefined> {
    let merged: LogFile | undefined;
    for (const batch of batchesOf(logs, (it) => it.sizeBytes)) {
      const contents = await Promise.all(batch.map(({ name }) => this.#read(name)));
      for (const [i, file] of batch.entries()) {
        if (contents[i] !== undefined) yield* this.#decode(chain, file, contents[i]);
        else if (merged === undefined || !replaces(merged, file)) {
          merged = await this.#replacementOf(chain, file);
          yield* this.#decode(chain, merged ?? file, merged && (await this.#read(merged.name)));
        }
      }
    }
  }

  async #replacementOf({ name }: Chain, file: LogFile): Promise<LogFile | undefined> {
    if (file.count > 1) return undefined;
    const find = (): LogFile | undefined =>
      this.#latest
        .find((it) => it.name === name)
        ?.logs.find((it) => replaces(it, file) && !this.faults.has(it.name));
    if (find() === undefined && this.#latest.some(({ sizes }) => sizes.has(file.name)))
      this.#latest = await readChains(this.#target);
    return find();
  }

  *#decode(
    chain: Chain,
    file: LogFile,
    stored: Buffer | undefined,
  ): Generator<Increment | undefined> {
    for (const increment of stored ? decodeLogFile(chain, file, stored) : [undefined])
      yield increment ?? this.#fault(file.name, file.name, stored);
  }

  async #read(name: string): Promise<Buffer | undefined> {
    const bytes = await this.#target.read(name);
    this.#onRead(bytes?.length ?? 0);
    return bytes;
  }

  #fault(piece: string, file: string, bytes: Buffer | undefined): undefined {
    this.faults.set(piece, `${file} is ${bytes === undefined ? 'missing' : 'damaged'}`);
  }
}

function replaces(merged: LogFile, { afterIndex, lastIndex }: LogFile): boolean {
  return merged.count > 1 && merged.afterIndex <= afterIndex && merged.lastIndex >= lastIndex;
}
