import { expect, test } from 'vitest';
import { growsDisk, priorityOf, mayBeLong, nextStep, payloadBytesOf } from './command-traits.ts';

test('a trait may depend on the content of the command', () => {
  const push = { kind: 'push', body: new Uint8Array(7) };
  const transactions = [push, undefined].map((push) => ({ kind: 'transaction', acks: [], push }));
  expect(transactions.map(growsDisk)).toEqual([true, false]);
  expect(transactions.map(payloadBytesOf)).toEqual([7, 0]);
  expect(['force', 'drain'].map((inFlight) => mayBeLong({ kind: 'setMode', inFlight }))).toEqual([
    true,
    false,
  ]);
});

test('the next step carries the position and the count, until the command is complete or refused', () => {
  const purge = { kind: 'purgeDeadLetters', queue: 'q' };
  const outcome = { kind: 'deletedDeadLetters', deleted: 3, next: 0 };
  expect(nextStep(purge, outcome)).toEqual({ ...purge, from: 0, countedBefore: 3 });
  expect(nextStep(purge, { ...outcome, next: undefined })).toBeUndefined();
  expect(nextStep(purge, { kind: 'refused', next: 1 })).toBeUndefined();
});

test.each(['other', 'constructor'])('%s is no command', (kind) => {
  expect(() => priorityOf(kind)).toThrow(`unknown command ${kind}`);
});
