// Tasks of Python and of TypeScript call each other.

import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { event, Queen, task } from '@queen-ts/client';
import { startBroker } from '@queen-ts/server/embed';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { usesPython } from '../../support/python.ts';

const WORKER = `
from queen_ts import NonRetryableError, Queen
queen = Queen()

@queen.task("score", retries=0)
def score(input):
    if input == "declined":
        raise NonRetryableError("no funds: none", code="declined")
    return input / 0 if input == 1 else input

queen.work()`;

const CALLER = `
from queen_ts import Queen
queen = Queen()
lines = [queen.submit("lines", {"key": key, "n": n}, partition=key) for n in range(5) for key in "ab"]
flow = queen.submit("flow")
flow.send_event("approval", {"by": "ada"})
print("submitted", flush=True)
print([job.result(60) for job in lines], flow.result(60), sep="\\n")`;

test.runIf(usesPython())('a flow calls Python, and Python submits to TypeScript', async () => {
  await using stack = new AsyncDisposableStack();
  const dir = mkdtempSync(join(tmpdir(), 'queen-ts-python-'));
  stack.defer(() => rmSync(dir, { recursive: true }));
  const { url } = stack.adopt(await startBroker({ dir }), (it) => it.close());
  const queen = stack.use(new Queen({ urls: [url], handleSignals: false, logger: null }));
  const env = { PATH: process.env['PATH'], QUEEN_URL: url };
  stack.adopt(spawn('python3', ['-c', WORKER], { env }), (it) => void it.kill('SIGKILL'));

  const score = task('score', {});
  const flow = task('flow', {
    async run(_, { step }) {
      const failure = (input) =>
        step.call('fail', score, input).catch((it) => [it.name, it.message, it.code ?? null]);
      const big = await step.call('score', score, 2n ** 64n + 1n);
      const { by } = await step.waitForEvent('approval', event('approval'));
      return [big, await failure('declined'), await failure(1), by];
    },
  });
  const counts = { a: 0, b: 0 };
  const lines = task('lines', {
    partition: ({ key }) => key,
    async run({ key, n }) {
      await new Promise((resolve) => setTimeout(resolve, 5 - n));
      return counts[key]++;
    },
  });

  // Python creates the queues, before any TypeScript worker has run.
  const caller = promisify(execFile)('python3', ['-c', CALLER], { env });
  await Promise.race([caller, new Promise((resolve) => caller.child.stdout.on('data', resolve))]);
  void queen.work([flow, lines]);
  expect((await caller).stdout.split('\n')).toEqual([
    'submitted',
    '[0, 0, 1, 1, 2, 2, 3, 3, 4, 4]',
    "[18446744073709551617, ['NonRetryableError', 'no funds: none', 'declined'], ['ZeroDivisionError', 'division by zero', None], 'ada']",
    '',
  ]);
});
