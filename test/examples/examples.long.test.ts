// Runs each example and checks what it prints.

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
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
  pipeline: [
    'invoice for order 1: 900 cents',
    'invoice for order 2: 1200 cents',
    'invoice for order 3: 495 cents',
  ],
};

/** What `npm run example` starts, without the build that precedes it. Rejects unless it exits with 0. */
function run(name: string) {
  const args = ['--conditions=source', '--import', './scripts/example-imports.mjs'];
  return promisify(execFile)(process.execPath, [...args, `examples/${name}.ts`], {
    cwd: ROOT,
    env: {},
    timeout: DEADLINE_MS,
  });
}

it.each(Object.entries(OUTPUTS))('%s prints its result', async (name, lines) => {
  expect(await run(name)).toEqual({ stdout: `${lines.join('\n')}\n`, stderr: '' });
});

it('manual-clock passes both of its tests', async () => {
  expect((await run('manual-clock')).stdout).toMatch(/ pass 2\n.* fail 0\n/);
});

it('has a test and a command in the README for every example', () => {
  const names = [...Object.keys(OUTPUTS), 'manual-clock'];
  const files = readdirSync(join(ROOT, 'examples')).filter((file) => file !== 'README.md');
  expect(files.sort()).toEqual(names.map((name) => `${name}.ts`).sort());
  const readme = readFileSync(join(ROOT, 'examples/README.md'), 'utf8');
  for (const name of names) expect(readme).toContain(`\`npm run example -- ${name}\``);
});
