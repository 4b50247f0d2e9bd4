// Starts the job that copies a range of entries out of large segments, and collects its outputs (ADR 0091).

import { FAMILY, firstWhere, RowList } from '@queen-ts/base';
import type { Gathered, Gathering, GatherQuery } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import type { GatherOptions } from '../segment-work/gather.ts';
import type { Background } from '../upkeep/background.ts';

/** A job runs to its end even if its reader has left, so this bounds their memory. */
const RUNNING_MAX = 4;

/** See `StoredBlocks.gather`. */
export class Gatherer {
  readonly #background: Background;
  #runningCount = 0;

  constructor(background: Background) {
    this.#background = background;
  }

  start(query: GatherQuery): Gathering | undefined {
    const { catalog, damage, limits } = this.#background.parts;
    const { from, rowsMax, bytesMax, sinceUs, hasQueue } = query;
    if (this.#runningCount === RUNNING_MAX || damage.segments.size > 0) return undefined;
    const later = catalog.manifest.segments.filter(
      ({ family, lastIndex, newestUs }) =>
        lastIndex >= from &&
        newestUs >= sinceUs &&
        (family === FAMILY.SMALL_QUEUES || (family > 0 && hasQueue(family))),
    );
    const toExclusive = estimatedEnd(later, query);
    const segments = later.filter(({ firstIndex }) => firstIndex < toExclusive);
    const isLarge = (it: Segment): boolean =>
      it.family > 0 && it.payloadBytes >= limits.gatherBytesMin;
    if (!segments.some(isLarge)) return undefined;
    const gathering = new RunningGathering();
    const options = { segments, from, toExclusive, rowsMax, bytesMax };
    this.#background.once(() => this.#run(options, gathering));
    return gathering;
  }

  async #run(options: GatherOptions, gathering: RunningGathering): Promise<void> {
    const { parts, check } = this.#background;
    const result = { toExclusive: 0, bytes: new Uint8Array(0), blocks: [] as RowList[] };
    let at = 0;
    this.#runningCount += 1;
    for (const segment of options.segments) parts.catalog.pin(segment);
    try {
      check();
      for await (const output of parts.jobs.run('gather', options)) {
        check();
        if (output instanceof Float64Array) result.blocks.push(new RowList(output));
        else if (output instanceof Uint8Array) {
          result.bytes.set(output, at);
          at += output.length;
        } else {
          result.toExclusive = output.toExclusive;
          result.bytes = new Uint8Array(output.sizeBytes);
        }
        gathering.wake();
      }
      gathering.result = result;
    } finally {
      this.#runningCount -= 1;
      gathering.result ??= 'failed';
      gathering.wake();
      await Promise.all(options.segments.map((segment) => parts.catalog.unpin(segment)));
    }
  }
}

class RunningGathering implements Gathering {
  result: Gathered | 'failed' | undefined;
  readonly #waiting: (() => void)[] = [];

  onProgress(wake: () => void): void {
    if (this.result === undefined) this.#waiting.push(wake);
    else wake();
  }

  wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}

/** Where the range reaches its limits, if each segment's rows are spread evenly over its entries. */
function estimatedEnd(segments: readonly Segment[], query: GatherQuery): number {
  const { from, toExclusive, rowsMax, bytesMax } = query;
  const isFullAt = (last: number): boolean => {
    let [rows, bytes] = [0, 0];
    for (const { firstIndex, lastIndex, rowCount, payloadBytes } of segments) {
      const entries = Math.max(0, Math.min(last, lastIndex) + 1 - Math.max(from, firstIndex));
      rows += (rowCount * entries) / (lastIndex + 1 - firstIndex);
      bytes += (payloadBytes * entries) / (lastIndex + 1 - firstIndex);
    }
    return rows >= rowsMax || bytes >= bytesMax;
  };
  const count = Math.min(toExclusive - from - 1, 2 ** 30);
  return from + 1 + firstWhere(count, (i) => isFullAt(from + i));
}
