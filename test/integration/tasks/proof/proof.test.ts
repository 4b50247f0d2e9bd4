// The promise of tasks, judged by a ledger: a job completes with the effects of its successful steps, or ends otherwise
// with all of them undone, or is blocked and says why. QUEEN_TEST_CHECKOUT names another built checkout to try.

import { pathToFileURL } from 'node:url';
import { caseCount } from '@queen-ts/base/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { play } from './play.ts';
import type { Product } from './play.ts';
import { scenarios } from './scenario.ts';
import type { Node, Scenario } from './scenario.ts';

const checkout = process.env['QUEEN_TEST_CHECKOUT'];
const urlOf = (name: string, file: string) =>
  checkout ? pathToFileURL(`${checkout}/packages/${file}`).href : import.meta.resolve(name);

let product: Product;

beforeAll(async () => {
  const sdkUrl = urlOf('@queen-ts/client', 'client/dist/node.js');
  const { createTestBroker } = await import(
    urlOf('@queen-ts/server/test-broker', 'server/dist/test-broker.js')
  );
  product = { sdk: await import(sdkUrl), sdkUrl, broker: await createTestBroker() };
});
afterAll(() => product.broker.close());

const [charge, ship, nap]: Node[] = [
  { op: 'run', id: 'charge' },
  { op: 'run', id: 'ship' },
  { op: 'sleep', id: 'nap' },
];

/** Each has the steps of a program, what happens to it, and how it must end with `catch` and with `undo`. */
const KNOWN: Record<string, [Node[], Partial<Scenario>, withCatch: string, withUndo?: string]> = {
  'a bug between two steps, and its fix': [
    [charge, { op: 'bug', id: '' }, ship],
    { repair: 'fix' },
    'blocked',
    'failed',
  ],
  'a refusal, and a retry with other code': [
    [charge, { op: 'refuse', id: '' }, ship],
    { repair: 'fix' },
    'blocked',
    'failed',
  ],
  'a cancellation while a child charges': [
    [{ op: 'call', id: 'pay' }],
    { disturbances: [{ request: 0, delayMs: 300, what: 'cancel' }] },
    'cancelled',
  ],
  'a full history': [[charge, { op: 'fill', id: 'fill' }], {}, 'failed'],
  'a stricter schema': [
    [charge, nap, ship],
    { disturbances: [{ request: 2, what: { kind: 'strict' } }] },
    'completed',
  ],
  'a generated value, and a kill': [
    [charge, nap, ship],
    { disturbances: [{ request: 2, what: 'kill' }] },
    'completed',
  ],
  'a thread that exits': [[charge, { ...ship, exits: true }], { inThreads: true }, 'failed'],
  'two waits for late events': [[charge, { op: 'twoWaits', id: 'w' }], { eventS: 3 }, 'failed'],
  'a repeated name whose order a deploy changes': [
    [{ op: 'items', id: 'link', items: ['ada', 'bob'], names: 'runs', checks: true }, nap],
    { disturbances: [{ request: 4, isAfter: true, what: { kind: 'uncheck' } }] },
    'failed',
    'blocked',
  ],
  'a deploy that removes a call whose child runs': [
    [
      { op: 'call', id: 'pay' },
      { op: 'refuse', id: '' },
    ],
    { disturbances: [{ request: 1, isAfter: true, what: { kind: 'remove', at: 0 } }], eventS: 3 },
    'blocked',
    'failed',
  ],
  'calls whose list a deploy reorders': [
    [{ op: 'items', id: 'link', items: ['ada', 'bob'], names: 'calls', checks: false }, nap],
    { disturbances: [{ request: 0, delayMs: 2500, what: { kind: 'reorder' } }] },
    'completed',
  ],
};

test.for(Object.keys(KNOWN).flatMap((what) => ['catch', 'undo'].map((style) => [what, style])))(
  'the ledger is right after %s, with %s',
  async ([what, style]) => {
    const [body, scenario, withCatch, withUndo = withCatch] = KNOWN[what];
    const played = await play(product, { disturbances: [], ...scenario, program: { style, body } });
    expect(played, JSON.stringify(played)).toMatchObject({
      faults: [],
      state: style === 'undo' ? withUndo : withCatch,
    });
  },
);

test('the ledger is right after a child has passed its deadline, and its flow is retried', async () => {
  const program = { style: 'bare', body: [{ op: 'call', id: 'pay', isLate: true }] };
  const played = await play(product, { program, disturbances: [], repair: 'retry' });
  expect(played).toMatchObject({ faults: [], state: 'completed' });
});

test('the ledger is right after generated programs, kills, cancellations and deploys', async ({
  annotate,
}) => {
  const ends = { completed: 0, failed: 0, cancelled: 0, blocked: 0 };
  const numRuns = caseCount(2000);
  const property = fc.asyncProperty(scenarios, async (scenario) => {
    const played = await play(product, scenario);
    ends[played.state] += 1;
    expect(played.faults, JSON.stringify(played)).toEqual([]);
  });
  await fc.assert(property, { numRuns });
  // A job that is blocked keeps the promise too, so that must stay the exception.
  expect(ends.blocked).toBeLessThan(numRuns / 10);
  for (const it of [ends.completed, ends.failed, ends.cancelled])
    expect(it).toBeGreaterThan(numRuns / 20);
  await annotate(JSON.stringify(ends));
});
