// The bounds of a node's subscriptions, and their end with the node's state.

import { expect, test } from 'vitest';
import { JobSubscriptions } from './job-subscriptions.ts';

function start() {
  const node = { nowUs: 0, onEnded: (_serial) => {}, replaceState: (_isChanged) => {} };
  const waitForAppends = ([mark]) =>
    new Promise((end) => Object.assign(node, { onEnded: mark.onEnded, replaceState: end }));
  const clock = { monotonicUs: () => node.nowUs };
  const all = new JobSubscriptions({ waitForAppends } as never, clock as never, 100);
  const subscribe = (caller, name, serials: number[], more = {}) => {
    const own = all.enter({
      caller,
      subject: 's',
      name,
      resumes: false,
      addedCount: serials.length,
      ...more,
    });
    for (const serial of serials) own?.watch(`j${serial}`, serial);
    if (own) all.leave(own, serials.length);
    return own;
  };
  return { node, subscribe };
}

const serials = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

test('a caller at its limit is refused, and leaves room for another, until its subscriptions expire', () => {
  const { node, subscribe } = start();
  subscribe('a', 'one', serials(70));
  expect(() => subscribe('a', 'two', serials(10))).toThrow('too many jobs');
  expect(subscribe('a', 'one', [], { resumes: true })).toBeDefined();
  expect(subscribe('b', 'one', serials(10))!.size).toBe(10);
  node.nowUs += 11e6;
  expect(subscribe('a', 'two', serials(70))!.size).toBe(70);
});

test('a name belongs to its caller and subject, and every subscription of a job is told', () => {
  const { node, subscribe } = start();
  const all = ['a', 'b', 'c'].map((caller) => subscribe(caller, 'n', [1, 2])!);
  expect(subscribe('a', 'n', [], { resumes: true, subject: 'other' })).toBeUndefined();
  all[0]!.close();
  node.onEnded(2);
  expect(all.map(({ due }) => due)).toEqual([[], ['j2'], ['j2']]);
});

test('a new state ends all subscriptions', async () => {
  const { node, subscribe } = start();
  subscribe('a', 'n', [1]);
  node.replaceState(true);
  await Promise.resolve();
  expect(subscribe('a', 'n', [], { resumes: true })).toBeUndefined();
});
