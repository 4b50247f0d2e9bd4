// Two writers race for each offset of some partitions with conditional appends. A watcher follows each partition, and
// a route copies the events of one writer. All must show exactly the appends that won.

import { setTimeout as pause } from 'node:timers/promises';
import { partitionKey } from '../history/records.ts';
import type { NodeContents } from '../history/records.ts';
import { Findings } from '../history/verdict.ts';
import { readContents } from '../workloads/contents.ts';
import { MemberClient } from '../workloads/member-client.ts';
import { allowTime, connect } from '../workloads/sdk.ts';
import type { NamedVerdict, Workload, WorkloadContext } from '../workloads/workload.ts';
import { persist } from './entity-queue.ts';
import type { Timing } from './timing.ts';

const [QUEUE, COPIES] = ['ledger', 'ledger-copies'];
const PARTITIONS = ['p0', 'p1', 'p2', 'p3'];
const WRITERS = ['a', 'b'];
const PAUSE_MS = 500;

/** The transaction ids of each partition, in order. */
type Ids = Record<string, string[]>;

/** Conditional appends, watchers and a route, from the upgrade on. */
export class Ledger implements Workload {
  readonly reads = [QUEUE, COPIES].map((queue) => ({ queue, partitions: PARTITIONS }));
  readonly #context: WorkloadContext;
  readonly #timing: Timing;
  readonly #queen: ReturnType<typeof connect>;
  readonly #findings = new Findings();
  readonly #won: Ids = Object.fromEntries(PARTITIONS.map((it) => [it, []]));
  readonly #watched: Ids = structuredClone(this.#won);
  #conflicts = 0;

  constructor(context: WorkloadContext, urls: readonly string[], timing: Timing) {
    this.#context = context;
    this.#timing = timing;
    this.#queen = connect(urls);
  }

  async prepare(): Promise<void> {
    await persist(this.#context.client(), 'POST', '/configure', { queue: QUEUE, options: {} });
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#timing.upgraded;
    const route = { queue: COPIES, from: [QUEUE], where: [['data.writer', '=', 'a']] };
    await persist(this.#context.client(), 'POST', '/configure', route);
    for (const partition of PARTITIONS) void this.#watch(partition);
    await Promise.all(
      PARTITIONS.flatMap((partition) => WRITERS.map((it) => this.#write(partition, it, signal))),
    );
  }

  settle(): Promise<void> {
    return allowTime(async () =>
      PARTITIONS.every((it) => this.#watched[it]!.length >= this.#won[it]!.length),
    );
  }

  judge(contents: readonly NodeContents[]): readonly NamedVerdict[] {
    for (const partition of PARTITIONS)
      compare(
        this.#findings,
        `the watcher of ${partition}`,
        this.#watched[partition]!,
        this.#won[partition]!,
      );
    return [
      {
        checker: 'ledger: writers, watchers',
        ...this.#findings.verdict({ conflict: this.#conflicts }),
      },
      this.#judgeStored('ledger: events, copies', contents),
    ];
  }

  async judgeRestore(url: string): Promise<NamedVerdict> {
    const client = new MemberClient([url], this.#context.rng());
    const contents = await readContents(client, this.reads).finally(() => client.close());
    return this.#judgeStored('ledger: restored', contents);
  }

  #judgeStored(checker: string, contents: readonly NodeContents[]): NamedVerdict {
    const findings = new Findings();
    let copy = 0;
    for (const { node, partitions } of contents) {
      for (const [partition, won] of Object.entries(this.#won)) {
        const expected = { [QUEUE]: won, [COPIES]: won.filter((id) => id.startsWith('a')) };
        copy += expected[COPIES]!.length;
        for (const [queue, ids] of Object.entries(expected)) {
          const held = partitions.get(partitionKey(queue, partition)) ?? [];
          compare(
            findings,
            `${queue} ${partition} on ${node}`,
            held.map((it) => it.transactionId),
            ids,
          );
        }
      }
    }
    return { checker, ...findings.verdict({ copy }) };
  }

  async #write(partition: string, writer: string, signal: AbortSignal): Promise<void> {
    const [client, won] = [this.#context.client(), this.#won[partition]!];
    while (!signal.aborted) {
      const expectedOffset = won.length;
      await pause(PAUSE_MS);
      const transactionId = `${writer} ${expectedOffset}`;
      const items = [
        { queue: QUEUE, partition, transactionId, expectedOffset, payload: { writer } },
      ];
      const text = await persist(client, 'POST', '/push', { items });
      const [{ status, offset }] = JSON.parse(text);
      if (status === 'conflict') this.#conflicts += 1;
      else {
        const isOnlyWinner = offset === expectedOffset && won.length === offset;
        this.#findings.expect(isOnlyWinner, () => `${transactionId} in ${partition} got ${text}`);
        won.push(transactionId);
      }
    }
  }

  async #watch(partition: string): Promise<void> {
    try {
      for await (const event of this.#queen.queue(QUEUE).partition(partition).watch())
        this.#watched[partition]!.push(event.type === 'message' ? event.transactionId : event.type);
    } catch (error) {
      this.#findings.expect(false, () => `the watcher of ${partition} ended: ${String(error)}`);
    }
  }
}

function compare(findings: Findings, what: string, found: string[], expected: string[]): void {
  for (let i = 0; i < Math.max(found.length, expected.length); i += 1)
    findings.expect(found[i] === expected[i], () => `${what} has ${found[i]} for ${expected[i]}`);
}
