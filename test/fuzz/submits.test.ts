// The reader of usual submits against the general one, which gets every body that starts with a space.

import { DEFAULT_TENANT, Findings, parseJobs } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { AWKWARD_TEXTS } from '../support/awkward-texts.ts';
import { testSeed } from '../support/seeds.ts';
import { Random } from './random.ts';

const BODIES = 2000;
const CONTEXT = { mintIds: () => [1, 2, 3, 4], producerSub: null, tenant: DEFAULT_TENANT };
const NAMES = [
  'counts',
  'read',
  '.',
  '..',
  '',
  7,
  null,
  ...[64, 65, 128, 129].map((n) => 'n'.repeat(n)),
];
const OTHERS = {
  queue: ['q', 'r', ' q', 'q'.repeat(330)],
  group: ['g', 'h', null],
  key: ['k', 'l'],
  priority: [0, 2],
  keepSeconds: [30, 31, 0],
  headers: [{ a: 'b' }, { a: 'c' }],
  dependsOn: [[], ['a']],
  delayMs: [5],
  unknown: [1],
};

function bodyOf(random: Random): Buffer {
  const name = () =>
    random.chance(92) ? `e-${random.below(20)}` : random.pick([...NAMES, ...AWKWARD_TEXTS]);
  const shared = { queue: 'q' };
  const jobs = Array.from({ length: random.below(8) }, () => {
    if (random.chance(25)) {
      const [field, values] = random.pick(Object.entries(OTHERS));
      shared[field] = random.pick<unknown>(values);
    }
    return {
      id: random.chance(90) ? name() : undefined,
      partition: random.chance(90) ? name() : undefined,
      ...shared,
      payload: random.chance(98) ? random.pick([1, null, 'é', { a: [] }]) : undefined,
    };
  });
  const body = Buffer.from(JSON.stringify({ jobs }));
  if (random.chance(20)) body[random.below(body.length)] = random.below(256);
  return random.chance(3) ? body.subarray(0, random.below(body.length)) : body;
}

function read(body: Buffer) {
  const findings = new Findings();
  try {
    const { items } = parseJobs(body, CONTEXT, findings);
    const shown = items.map((it) => ({ ...it, payload: Buffer.from(it.payload).toString() }));
    return { items: shown, needsReview: findings.needsReview };
  } catch (error) {
    return { code: error.code ?? error };
  }
}

it(`reads ${BODIES} submits alike in both ways`, () => {
  let accepted = 0;
  for (let position = 0, seed = testSeed(); position < BODIES; position += 1) {
    const body = bodyOf(new Random(seed, position));
    const general = read(Buffer.concat([Buffer.from(' '), body]));
    expect(read(body), `case ${position} of seed ${seed}`).toEqual(general);
    accepted += Number('items' in general);
  }
  expect(accepted).toBeGreaterThan(BODIES / 4);
  expect(accepted).toBeLessThan(BODIES * 0.9);
});
