// Generates a program of tasks, and what happens to it while it runs. A scenario is plain data.

import * as fc from 'fast-check';

/** A step that `fails` has its effect and then throws, so many times. One that `exits` ends its thread or times out. */
export type Node =
  | { op: 'run'; id: string; fails?: number; exits?: boolean; ms?: number }
  | { op: 'call'; id: string; fails?: boolean; isLate?: boolean }
  | { op: 'sleep' | 'wait' | 'twoWaits' | 'fill' | 'refuse' | 'bug'; id: string }
  | { op: 'items'; id: string; items: string[]; names: 'keyed' | 'runs' | 'calls'; checks: boolean }
  | { op: 'all' | 'race'; id: string; branches: Node[][] };

export interface Program {
  /** `catch` is the order of the 0.7.0 manual. `bare` compensates nothing, and only calls a child that does. */
  style: 'undo' | 'catch' | 'bare';
  body: Node[];
  isOrdered?: boolean;
  deadlineS?: number | undefined;
  /** The schema refuses every input. */
  isStrict?: boolean;
}

export type Change =
  | { kind: 'add' | 'remove' | 'move' | 'bug' | 'sleepInstead'; at: number; to?: number }
  | { kind: 'fix' | 'reorder' | 'uncheck' | 'strict' | 'rollback' };

/** It happens at a request for steps, before or after the broker has got it. A deploy also kills the worker. */
export interface Disturbance {
  request: number;
  isAfter?: boolean;
  /** So much later, when a step or a child may be running. */
  delayMs?: number;
  what: 'kill' | 'cancel' | Change;
}

export interface Scenario {
  program: Program;
  disturbances: Disturbance[];
  /** When the events are sent, in seconds. */
  eventS?: number;
  inThreads?: boolean;
  /** What an operator does with a job that has failed or is blocked. */
  repair?: 'retry' | 'fix' | 'rollback' | 'cancel' | undefined;
}

const weighted = <T>(...pairs: [number, fc.Arbitrary<T>][]) =>
  fc.oneof(...pairs.map(([weight, arbitrary]) => ({ weight, arbitrary })));
const rarely = (weight: number) => weighted([weight, fc.constant(false)], [1, fc.constant(true)]);
const simple = (op) => fc.constant({ op });

const run = fc.record({
  op: fc.constant('run'),
  fails: fc.constantFrom(0, 0, 0, 0, 0, 0, 0, 1, 1, 9),
  exits: rarely(25),
  ms: fc.constantFrom(0, 0, 0, 700, 2000),
});
const call = fc.record({ op: fc.constant('call'), fails: rarely(8), isLate: rarely(8) });
const items = fc.record({
  op: fc.constant('items'),
  items: fc.shuffledSubarray(['ada', 'bob', 'cy'], { minLength: 2 }),
  names: fc.constantFrom('keyed', 'keyed', 'calls', 'calls', 'runs'),
  checks: fc.boolean(),
});
const leaf = weighted<object>([8, run], [3, call], [2, simple('sleep')]);
const branches = fc.array(fc.array(leaf, { minLength: 1, maxLength: 2 }), {
  minLength: 2,
  maxLength: 3,
});
const node = weighted<object>(
  [600, leaf],
  [80, simple('wait')],
  [80, items],
  [160, fc.record({ op: fc.constantFrom('all', 'race'), branches })],
  [30, simple('refuse')],
  [30, simple('bug')],
  [10, simple('twoWaits')],
  [1, simple('fill')],
);

function withIds(nodes, prefix): Node[] {
  return nodes.map((it, i) => ({
    ...it,
    id: `${prefix}${i}`,
    ...(it.branches && {
      branches: it.branches.map((list, n) => withIds(list, `${prefix}${i}.${n}.`)),
    }),
  }));
}

const program = fc
  .record({
    style: fc.constantFrom(
      'undo',
      'undo',
      'undo',
      'undo',
      'undo',
      'catch',
      'catch',
      'catch',
      'bare',
    ),
    body: fc.array(node, { minLength: 1, maxLength: 5 }),
    call,
    isOrdered: fc.boolean(),
    deadlineS: fc.option(fc.integer({ min: 1, max: 8 }), { nil: undefined, freq: 2 }),
    hasDeadline: rarely(2),
  })
  .map(({ style, body, call: only, isOrdered, deadlineS, hasDeadline }): Program => ({
    style,
    body: withIds(style === 'bare' ? [only] : body, 's'),
    isOrdered,
    deadlineS: hasDeadline ? deadlineS : undefined,
  }));

const change = fc.oneof(
  fc.record({
    kind: fc.constantFrom('add', 'remove', 'move', 'bug', 'sleepInstead'),
    at: fc.nat(4),
    to: fc.nat(4),
  }),
  fc.record({ kind: fc.constantFrom('fix', 'fix', 'reorder', 'uncheck', 'strict', 'rollback') }),
) as fc.Arbitrary<Change>;

const disturbance = fc.record({
  request: fc.nat(14),
  isAfter: fc.boolean(),
  delayMs: fc.constantFrom(0, 0, 0, 300, 1200),
  what: weighted<Disturbance['what']>(
    [2, fc.constant('kill')],
    [2, fc.constant('cancel')],
    [4, change],
  ),
});

export const scenarios: fc.Arbitrary<Scenario> = fc.record({
  program,
  disturbances: fc.array(disturbance, { maxLength: 4 }),
  eventS: fc.constantFrom(0, 0, 2, 9),
  inThreads: rarely(40),
  repair: fc.constantFrom(undefined, 'retry', 'fix', 'rollback', 'cancel'),
});

/** The program after a deploy. `count` makes the names of new steps unique. */
export function changed(old: Program, first: Program, it: Change, count: number): Program {
  const { kind } = it;
  if (kind === 'rollback') return first;
  if (kind === 'strict') return { ...old, isStrict: true };
  if (old.style === 'bare') return old;
  if (kind === 'fix')
    return {
      ...old,
      isStrict: false,
      body: old.body.filter(({ op }) => op !== 'bug' && op !== 'refuse'),
    };
  if (kind === 'reorder' || kind === 'uncheck') {
    const edit = (list) => (kind === 'reorder' ? { items: list.toReversed() } : { checks: false });
    return {
      ...old,
      body: old.body.map((n) => (n.op === 'items' ? { ...n, ...edit(n.items) } : n)),
    };
  }
  const body = [...old.body];
  const at = it.at % (body.length + Number(kind === 'add' || kind === 'bug' || body.length === 0));
  if (kind === 'add') body.splice(at, 0, { op: 'run', id: `new${count}` });
  else if (kind === 'bug') body.splice(at, 0, { op: 'bug', id: '' });
  else {
    const taken = body.splice(at, 1);
    if (kind === 'move') body.splice(it.to! % (body.length + 1), 0, ...taken);
    if (kind === 'sleepInstead')
      body.splice(at, 0, ...taken.map(({ id }): Node => ({ op: 'sleep', id })));
  }
  return { ...old, body };
}
