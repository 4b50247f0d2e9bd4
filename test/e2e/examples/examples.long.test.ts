// Runs each example and checks what it prints.

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { INHERITED_ENVIRONMENT } from '@queen-ts/bench/launcher';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');
const DEADLINE_MS = 120_000;

const OUTPUTS = {
  'ordered-worker': [
    'checking: entry 2 failed and will be retried',
    'checking: 100 → 70 → 20',
    'savings: 500 → 525 → 325',
  ],
  webhooks: [
    'while crm is down: billing [1, 2, 3], crm [], shop [1, 2, 3]',
    'after crm is back: billing [1, 2, 3], crm [1, 2, 3], shop [1, 2, 3]',
  ],
  'order/main': [
    'approved: charged 25000 cents',
    'approved: parcel-approved',
    'refused: charged 25000 cents',
    'refused: refunded',
    'queen: a handler failed: the order was not approved',
    'refused: job_failed',
    'cancelled: charged 25000 cents',
    'cancelled: refunded',
    'cancelled: job_cancelled',
  ],
  'live-order/main': [
    ...['placed', 'paid', 'packed', 'shipped', 'delivered'].map((it) => `order-7: ${it}`),
    'the caller has no grant for "read" on queue "orders", partition "order-8"',
  ],
  pipeline: [
    'invoice for order 1: 900 cents',
    'invoice for order 2: 1200 cents',
    'invoice for order 3: 495 cents',
  ],
};

/** Examples that are unit tests, with the number of their tests. */
const TEST_COUNTS = { 'manual-clock': 2, 'order/order-test': 5 };

/** What `npm run example` starts, without the build that precedes it. Rejects unless it exits with 0. */
function run(name: string) {
  const args = ['--conditions=source', '--import', './scripts/example-imports.mjs'];
  return promisify(execFile)(process.execPath, [...args, `examples/${name}.ts`], {
    cwd: ROOT,
    env: INHERITED_ENVIRONMENT,
    timeout: DEADLINE_MS,
  });
}

it.each(Object.entries(OUTPUTS))('%s prints its result', async (name, lines) => {
  expect(await run(name)).toEqual({ stdout: `${lines.join('\n')}\n`, stderr: '' });
});

it.each(Object.entries(TEST_COUNTS))('%s passes its %i tests', async (name, count) => {
  expect((await run(name)).stdout).toMatch(new RegExp(` pass ${count}\n.* fail 0\n`));
});

it("hello is the README's program, which the test of the guides runs", () => {
  const [, program] = /```ts\n([^]*?)```/.exec(readFileSync(join(ROOT, 'README.md'), 'utf8'))!;
  const example = readFileSync(join(ROOT, 'examples/hello.ts'), 'utf8');
  expect(example.slice(example.indexOf('import '))).toBe(program);
});

it('has a test and a command in the README for every example', () => {
  // The agent and the document service have test files of their own.
  const names = [
    'hello',
    'agent/main',
    'agent/worker',
    'documents/main',
    'documents/worker',
    ...Object.keys({ ...OUTPUTS, ...TEST_COUNTS }),
  ];
  const files = readdirSync(join(ROOT, 'examples')).filter((file) => file !== 'README.md');
  const entries = names.map((name) => `${name}.ts`.split('/')[0]);
  expect(new Set(files)).toEqual(new Set(entries));
  const readme = readFileSync(join(ROOT, 'examples/README.md'), 'utf8');
  for (const name of names) expect(readme).toContain(`\`npm run example -- ${name}\``);
});
