// Receipts are standard HMACs, and are opened beside other work.

import { createHmac } from 'node:crypto';
import { SeededRng } from '@queen-ts/base';
import { encodeReceipt, RECEIPT, RECEIPT_CODE, RECEIPTS_MAX } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { STRETCH_US } from '../../system/paced.ts';
import { FakeBroker } from '../../testing/fake-broker.ts';
import { NewestKeys } from './newest-keys.ts';
import { newReceiptSecret, Receipts } from './receipts.ts';

test('a token is the one that node:crypto makes, for every length, and no changed one is genuine', async () => {
  const [broker, rng] = [new FakeBroker(), new SeededRng(1)];
  const clock = { wallUs: () => 0, monotonicUs: () => 0 };
  const all = new Receipts({ broker, clock, newestKeys: new NewestKeys(broker, clock) });
  const upTo = (max: number): number => Math.floor((rng.u32() / 2 ** 32) * max);
  for (let size = 0; size < 200; size += 1) {
    const secret = Uint8Array.from({ length: size % 2 === 0 ? 32 : size }, () => upTo(256));
    const key = { id: 1 + upTo(10 ** (size % 9)), secret, retiredUs: 0 };
    const tenant = 't'.repeat(size) + (size % 3 === 0 ? 'é' : '');
    const fields = Array.from({ length: RECEIPT.WIDTH }, () => upTo(2 ** upTo(54)));
    const text = `r1.${key.id}.${Buffer.from(encodeReceipt(fields)).toString('base64url')}`;
    const digest = createHmac('sha256', secret).update(`${tenant}\n${text}`).digest();
    const token = `${text}.${digest.toString('base64url', 0, 16)}`;
    const receipts = all.scopedTo(tenant);
    broker.receiptKeys = [key];
    expect(receipts.sign(key, fields)).toBe(token);
    expect(await receipts.open([token], Infinity)).toEqual([{ fields }]);
    expect(await all.open([token], Infinity)).toEqual([{ code: RECEIPT_CODE.INVALID }]);
    const changed = Array.from(
      token,
      (it, i) => token.slice(0, i) + (it === 'A' ? 'B' : 'A') + token.slice(i + 1),
    );
    expect((await receipts.open(changed, Infinity)).filter((it) => 'fields' in it)).toEqual([]);
  }
});

test('others get their turns while a large request is checked', async () => {
  const broker = new FakeBroker();
  const key = { id: 1, secret: newReceiptSecret(), retiredUs: 0 };
  broker.receiptKeys = [key];
  // Each look at the clock finds that a stretch is over.
  let nowUs = 0;
  const clock = { wallUs: () => nowUs, monotonicUs: () => (nowUs += STRETCH_US) };
  const receipts = new Receipts({ broker, clock, newestKeys: new NewestKeys(broker, clock) });
  const token = receipts.sign(key, Array(RECEIPT.WIDTH).fill(1));
  let turns = 0;
  let isDone = false;
  const countTurns = (): void => {
    turns += 1;
    if (!isDone) setImmediate(countTurns);
  };
  setImmediate(countTurns);
  const opened = await receipts.open(Array(RECEIPTS_MAX).fill(token), Infinity);
  isDone = true;
  expect(opened).toHaveLength(RECEIPTS_MAX);
  expect(opened.every((receipt) => 'fields' in receipt)).toBe(true);
  expect(turns).toBeGreaterThan(100);
});

test('the token of a run opens with each of its positions, in any order, and with no other', async () => {
  const broker = new FakeBroker();
  const key = { id: 1, secret: newReceiptSecret(), retiredUs: 0 };
  broker.receiptKeys = [key];
  const clock = { wallUs: () => 0, monotonicUs: () => 0 };
  const receipts = new Receipts({ broker, clock, newestKeys: new NewestKeys(broker, clock) });
  const fieldsAt = (offset: number) => [1, 2, 3, 4, offset, 6, 7];
  const [run, other] = [100, 500].map((offset) => receipts.sign(key, [...fieldsAt(offset), 12]));
  const single = receipts.sign(key, fieldsAt(9));
  const tokens = [`${run}.11`, `${run}.0`, `${other}.1`, single, `${run}.5`];
  expect(await receipts.open(tokens, Infinity)).toEqual(
    [111, 100, 501, 9, 105].map((offset) => ({ fields: fieldsAt(offset) })),
  );
  const forged = [
    run,
    `${single}.0`,
    ...['12', '', '01', '-1', '1x', '1.1'].map((it) => `${run}.${it}`),
  ];
  forged.push(
    ...Array.from(
      run!,
      (it, i) => `${run!.slice(0, i)}${it === 'A' ? 'B' : 'A'}${run!.slice(i + 1)}.1`,
    ),
  );
  for (const token of forged)
    expect((await receipts.open([`${run}.0`, token], Infinity))[1], token).toHaveProperty('code');
  expect(
    (await receipts.scopedTo('t').open(tokens, Infinity)).filter((it) => 'fields' in it),
  ).toEqual([]);
});
