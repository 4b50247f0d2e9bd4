// Random users on a small state budget, against the rules of the reserve. The model keeps what each holder was given.

import { randomBelow, SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { completed, readBudgetHolders, readJob } from '@queen-ts/engine';
import { ackCommand, EngineDriver, jobsCommand, restoredFrom } from '@queen-ts/engine/testing';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { testSeed } from '../support/seeds.ts';

const BUDGET = 256 * 1024;
const SHORT_RESULT = 64;

/** A record grows by its times when it runs, which nothing can refuse. */
const RUN_BYTES = 16;

/** A small namespace collides with a large one in the sketch of their sizes. */
const REGRESSIONS = [8];

const SEEDS = [
  ...new Set([...Array.from({ length: caseCount(8) }, (_, i) => testSeed(1) + i), ...REGRESSIONS]),
];

const json = (size: number): string => `"${'x'.repeat(size - 2)}"`;

test.each(SEEDS)('seed %d: work finishes, small users go on, and memory is bounded', (seed) => {
  const rng = new SeededRng(seed);
  const pick = <T>(items: readonly T[]): T => items[randomBelow(rng, items.length)]!;
  const driver = new EngineDriver({ stateBytesMax: BUDGET });
  driver.checksRows = false;
  const budget = (engine = driver.replica) => completed(readBudgetHolders(engine.view(0), BUDGET));
  const token = { tenant: DEFAULT_TENANT, grants: ['*'] };
  const inventsNames = seed % 2 === 0;
  const put = (ns: string, key: string, size: number, access?: object) => {
    const ops = [{ op: 'put', ns, key, value: json(size), required: false }];
    return driver.plan({ kind: 'kv', ops, access }).kind !== 'refused';
  };
  /** By namespace, the bytes of the rows that were accepted. */
  const given = new Map<string, number>();
  let [open, refusals, resultBytes] = [0, 0, 0];
  const kept = new Map<string, string>();
  const expectResult = (engine, id: string): void => {
    const { job } = completed(readJob(engine.view(0), id))!;
    expect([job.state, Buffer.from(job.result!).toString()]).toEqual(['completed', kept.get(id)]);
  };

  const submit = (n: number): void => {
    const held = pick([{}, {}, { delayMs: 1e9, payload: 'x'.repeat(pick([10, 1500])) }]);
    const queue = inventsNames && 'delayMs' in held ? `q${n}` : 'q';
    const items = [0, 1, 2].map((i) => ({ id: `j${n}-${i}`, queue, ...held }));
    const outcome = driver.plan({ ...jobsCommand(items, driver.mintId(3)), access: token });
    if (outcome.kind === 'refused') refusals += 1;
    else if (!('delayMs' in held)) open += items.length;
  };
  const write = (n: number): void => {
    const [ns, key, size] = [inventsNames ? `n${n}` : 'large', `k${n}`, pick([10, 2000])];
    if (put(ns, key, size, token))
      given.set(ns, (given.get(ns) ?? 0) + ns.length + key.length + size + 30);
  };
  const work = (): void => {
    const { messages } = driver.pop({ queue: 'q', batch: 2 });
    if (messages.length === 0) return;
    const results = messages.map(() => json(pick([2, SHORT_RESULT, SHORT_RESULT + 1, 3000])));
    const items = messages.map((it) => ({ ...it, partition: it.partitionNumber }));
    const reports = results.map((result) => ({ result }));
    expect(driver.plan({ ...ackCommand(items, driver), reports }).kind).toBe('ack');
    open -= messages.length;
    messages.forEach(({ id }, i) => {
      kept.set(id.split(':')[1]!, results[i]!);
      expectResult(driver.replica, id.split(':')[1]!);
      resultBytes += results[i]!.length;
    });
  };
  const serve = (n: number): void => {
    expect(put('server', 'k', 2 + randomBelow(rng, 2000)), `step ${n}`).toBe(true);
  };

  for (let n = 0; n < 900 || open > 0; n += 1) {
    (n < 900 ? pick([submit, submit, submit, write, serve, work]) : pick([serve, work]))(n);
    expect(budget().usedBytes).toBeLessThanOrEqual(BUDGET * 1.1 + RUN_BYTES);
  }
  expect(refusals).toBeGreaterThan(0);
  // More than the reserve has room for.
  expect(resultBytes).toBeGreaterThan(BUDGET / 4);
  const restored = restoredFrom(driver);
  for (const id of kept.keys()) expectResult(restored, id);
  for (const { kind, name, bytes } of budget().holders)
    if (kind === 'kv' && name !== 'server') expect(bytes).toBe(given.get(name));
  expect(budget(restored)).toEqual(budget());
});
