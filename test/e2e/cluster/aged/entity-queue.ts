// A queue of the entity load, and what it must hold. A payload follows from its partition and offset, so
// the record takes a few bytes for each partition, however long the run is.

import { randomBelow } from '@queen-ts/base';
import type { Rng } from '@queen-ts/base';
import { createHash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Findings } from '../history/verdict.ts';
import type { MemberClient } from '../workloads/member-client.ts';

const BATCH = 100;
const LOOPS = 4;
const RETRY_MS = 100;
/** Longer than any overlap of faults. */
export const STORED_MS = 300_000;
const SNAPSHOT_MS = 5000;

/** The size of a queue and its load. Hex payloads compress, and base64 ones do not. */
export interface Shape {
  readonly name: string;
  readonly partitions: number;
  readonly rate: number;
  readonly hashBytes: number;
  readonly encoding: 'hex' | 'base64';
  /** Its `completedRetentionSeconds`, or 0. */
  readonly keptSeconds: number;
}

/** Repeats a request that may be repeated until it succeeds, and returns the body of its response. */
export async function persist(
  client: MemberClient,
  method: string,
  path: string,
  body?: unknown,
): Promise<string> {
  for (const giveUpMs = performance.now() + STORED_MS; ; await pause(RETRY_MS)) {
    const { outcome } = await client.ask(method, `/api/v1${path}`, { body });
    if (outcome.kind === 'ok') return outcome.value.text;
    if (performance.now() > giveUpMs) throw new Error(`${method} ${path}: ${outcome.reason}`);
  }
}

/** The producers of one queue. */
export class EntityQueue {
  readonly shape: Shape;
  /** For each partition, the messages that were sent since its last erasure, and the number of its erasures. */
  readonly tails: Uint32Array;
  readonly erasures: Uint32Array;
  readonly findings = new Findings();
  /** How many partitions the producers are asked to erase. */
  erasuresWanted = 0;
  /** Copies of `tails`, oldest first, from the last retention period. */
  #snapshots: { readonly atMs: number; readonly tails: Uint32Array }[] = [];

  constructor(shape: Shape) {
    this.shape = shape;
    this.tails = new Uint32Array(shape.partitions);
    this.erasures = new Uint32Array(shape.partitions);
  }

  payloadOf(partition: number, erasures: number, offset: number): string {
    const { name, hashBytes: outputLength, encoding } = this.shape;
    const hash = createHash('shake256', { outputLength });
    return `${erasures} ${hash.update(`${name} ${partition} ${erasures} ${offset}`).digest(encoding)}`;
  }

  /** For each partition, the number of messages that retention may have removed by now. */
  removable(): Uint32Array {
    if (this.shape.keptSeconds === 0) return new Uint32Array(this.tails.length);
    return (this.#recentSnapshots()[0]?.tails ?? this.tails).slice();
  }

  async produce(client: MemberClient, rng: Rng, signal: AbortSignal): Promise<void> {
    const intervalMs = (1000 * BATCH * LOOPS) / this.shape.rate;
    const loop = async (_: unknown, position: number): Promise<void> => {
      // Each partition belongs to one loop, so its pushes and erasures have one order.
      const anyOwn = (): number => position + LOOPS * randomBelow(rng, this.tails.length / LOOPS);
      while (!signal.aborted) {
        const turn = pause(intervalMs);
        await this.#push(client, [...new Set(Array.from({ length: BATCH }, anyOwn))], anyOwn);
        await turn;
      }
    };
    await Promise.all(Array.from({ length: LOOPS }, loop));
  }

  async #push(client: MemberClient, partitions: number[], anyOwn: () => number): Promise<void> {
    this.#takeSnapshot();
    const offsets = partitions.map((partition) => this.tails[partition]!++);
    const items = partitions.map((partition, i) => ({
      queue: this.shape.name,
      partition: `p${partition}`,
      transactionId: `${this.erasures[partition]} ${offsets[i]}`,
      payload: this.payloadOf(partition, this.erasures[partition]!, offsets[i]!),
    }));
    const results: { offset: number }[] = JSON.parse(
      await persist(client, 'POST', '/push', { items }),
    );
    for (const [i, offset] of offsets.entries()) {
      const describe = (): string => `offset ${offset} got ${JSON.stringify(results[i])}`;
      this.findings.expect(results[i]!.offset === offset, describe);
    }
    if (this.erasuresWanted > 0) await this.#erase(client, anyOwn());
  }

  async #erase(client: MemberClient, partition: number): Promise<void> {
    if (this.tails[partition] === 0) return;
    this.erasuresWanted -= 1;
    await persist(
      client,
      'DELETE',
      `/resources/queues/${this.shape.name}/partitions/p${partition}`,
    );
    this.erasures[partition]! += 1;
    for (const { tails } of [this, ...this.#snapshots]) tails[partition] = 0;
  }

  #takeSnapshot(): void {
    const atMs = performance.now();
    if (atMs < (this.#snapshots.at(-1)?.atMs ?? -Infinity) + SNAPSHOT_MS) return;
    this.#snapshots = [...this.#recentSnapshots(), { atMs, tails: this.tails.slice() }];
  }

  #recentSnapshots() {
    // The margin covers the difference between log time and this process's clock.
    const cutoffMs = performance.now() - 1000 * this.shape.keptSeconds + SNAPSHOT_MS;
    return this.#snapshots.filter(({ atMs }) => atMs >= cutoffMs);
  }
}
