// Random KV calls and transactions, from request bytes to response bytes, against the naive store. The driver
// compares a replica after every entry; checkpoints are restored and compared here.

import { randomBelow, SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { ENGINE_LIMITS_DEFAULT, EngineRestorer } from '@queen-ts/engine';
import { dump, EngineDriver } from '@queen-ts/engine/testing';
import {
  DEFAULT_TENANT,
  Findings,
  parseKvCall,
  parseTransaction,
  renderKvResult,
  renderPrecondition,
  renderRolledBack,
  renderTransaction,
} from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { AWKWARD_KEYS } from '../support/awkward-texts.ts';
import { NaiveStore } from './kv/naive-store.ts';
import type { WireOp } from './kv/naive-store.ts';

const KEYS = AWKWARD_KEYS.filter((key) => /^(a$|a[/"a\uFFFD😀]|\/)/u.test(key));
const VALUES = [0, 7, -2, 1.5, null, 'text', '3', { nested: [1, ' é '] }];
const STEPS = 150;

const encode = (value: unknown) => Buffer.from(JSON.stringify(value, null, 1));
const decode = (bytes: Uint8Array) => JSON.parse(Buffer.from(bytes).toString());

function randomOps(rng: SeededRng, versions: Map<string, number>, mayScan: boolean): WireOp[] {
  const pick = <T>(...values: T[]): T => values[randomBelow(rng, values.length)]!;
  const written = new Set<string>();
  return Array.from({ length: 1 + randomBelow(rng, 4) }, (): WireOp => {
    const [ns, key] = [pick('n', 'n', 'n.2'), pick(...KEYS)];
    const expiry = pick<object>({ forever: true }, { ttlSeconds: 2 }, { ttlSeconds: 20 });
    const required = pick(false, false, true);
    const expect = pick(0, 1, versions.get(key) ?? 0, versions.get(key) ?? 0);
    const condition = pick({ required }, { required, expect });
    const after = pick({}, { after: pick(...KEYS) });
    const reads: WireOp[] = [
      { op: 'get', ns, key },
      { op: 'getMany', ns, keys: KEYS.filter(() => pick(true, false)) },
      { op: 'check', ns, key, expect, required },
      ...(mayScan
        ? [{ op: 'getPrefix', ns, prefix: pick('a', 'a/'), limit: pick(1, 3), ...after }]
        : []),
    ];
    if (written.has(ns + key) || pick(true, false, false)) return pick(...reads);
    written.add(ns + key);
    return pick<WireOp>(
      { op: 'put', ns, key, value: pick<unknown>(...VALUES), ...expiry, ...condition },
      { op: 'putIfAbsent', ns, key, value: pick<unknown>(...VALUES), ...expiry, required },
      { op: 'delete', ns, key, ...condition },
      { op: 'incr', ns, key, delta: pick(1, 5, -3), min: -3, max: 9, ...expiry, required },
    );
  });
}

function call(driver: EngineDriver, ops: WireOp[]) {
  const parsed = parseKvCall(encode(ops), new Findings());
  const outcome = driver.plan({ kind: 'kv', ops: parsed });
  if (outcome.kind !== 'kv') throw new Error(JSON.stringify(outcome));
  const lost = outcome.precondition;
  if (lost !== undefined) return JSON.parse(`{${renderPrecondition(lost, lost.opIndex)}}`);
  return parsed.map((op, i) => JSON.parse(`{${renderKvResult(op, outcome, i)}}`));
}

function transact(driver: EngineDriver, kv: WireOp[], transactionId: string) {
  const operations = [{ type: 'push', queue: 'q', payload: 1, transactionId }];
  const request = parseTransaction(encode({ operations, kv }), {
    hashKey: driver.hashKey,
    mintIds: (count) => driver.mintId(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
  });
  if (request.kind !== 'request') throw new Error(request.message);
  const outcome = driver.plan(request.command);
  if (outcome.kind === 'transaction') return decode(renderTransaction(outcome, request));
  if (outcome.kind !== 'rolledBack') throw new Error(JSON.stringify(outcome));
  return decode(renderRolledBack(outcome));
}

function restoredDump({ engine, payloads }: EngineDriver) {
  const frozen = engine.freeze();
  const restorer = new EngineRestorer({ payloads, limits: ENGINE_LIMITS_DEFAULT });
  for (const piece of frozen.pieces()) restorer.accept(piece);
  frozen.release();
  return dump(restorer.finish());
}

test.each(Array.from({ length: caseCount(60) }, (_, i) => testSeed(1) + i))(
  'KV follows its model (seed %i)',
  (seed) => {
    const rng = new SeededRng(seed);
    const driver = new EngineDriver();
    const model = new NaiveStore();
    const versions = new Map<string, number>();
    const pushed = new Set<string>();
    for (let step = 0; step < STEPS; step += 1) {
      if (randomBelow(rng, 10) === 0) driver.wait(1 + randomBelow(rng, 3));
      if (randomBelow(rng, 20) === 0) driver.cycle(() => driver.engine.planDue());
      const isTransaction = randomBelow(rng, 3) === 0;
      const ops = randomOps(rng, versions, !isTransaction);
      const id = `t${randomBelow(rng, STEPS)}`;
      const actual = isTransaction ? transact(driver, ops, id) : call(driver, ops);
      if (isTransaction && pushed.has(id)) {
        expect(actual).toMatchObject({ success: false, reason: 'duplicate' });
        continue;
      }
      const expected = model.call(ops, driver.engine.nowUs);
      if (!isTransaction) expect(actual).toEqual(expected);
      else if (!Array.isArray(expected))
        expect(actual).toMatchObject({ success: false, ...expected });
      else {
        pushed.add(id);
        const results = expected.map((it, i) => ({ index: i + 1, opIndex: i, type: 'kv', ...it }));
        expect(actual.results.slice(1)).toEqual(results);
      }
      for (const { key, version } of [expected].flat())
        versions.set(key as string, Number(version ?? 0));
    }
    expect(driver.pop({ queue: 'q', batch: STEPS }).messages).toHaveLength(pushed.size);
    driver.wait(30);
    driver.cycle(() => driver.engine.planDue());
    const rows = dump(driver.engine);
    expect(rows.filter((row) => row.startsWith('kv '))).toHaveLength(
      model.liveCount(driver.engine.nowUs),
    );
    expect(restoredDump(driver)).toEqual(rows);
  },
);
