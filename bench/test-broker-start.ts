// How long `createTestBroker()` takes once its module is loaded, and how long until it has served a
// push and a pop. The first start of a process is shown apart, as nothing is compiled yet.

import { createTestBroker } from '@queen-ts/server/test-broker';
import { median } from './statistics.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const TARGET_MS = 100;

const runs = readToolOptions(
  'npm run bench:test-broker -- [options]',
  { runs: { type: 'string', what: 'starts after the first', default: '50' } },
  (values) => wholeNumber('runs', values.runs, 1),
);

const first = await measure();
const later: Timing[] = [];
for (let run = 0; run < runs; run += 1) later.push(await measure());

const starts = later.map(({ startMs }) => startMs);
const slowestMs = Math.max(first.startMs, ...starts);
show('first start', first);
show(`median of ${runs}`, {
  startMs: median(starts),
  servedMs: median(later.map(({ servedMs }) => servedMs)),
});
const verdict = slowestMs <= TARGET_MS ? 'met' : 'missed';
console.log(`slowest start ${slowestMs.toFixed(1)} ms; target ${TARGET_MS} ms: ${verdict}`);

interface Timing {
  readonly startMs: number;
  readonly servedMs: number;
}

async function measure(): Promise<Timing> {
  const beganMs = performance.now();
  const { client, close } = await createTestBroker();
  const startMs = performance.now() - beganMs;
  await client.queue('jobs').push([{ data: { id: 1 } }]);
  const messages = await client.queue('jobs').wait(false).pop();
  const servedMs = performance.now() - beganMs;
  await close();
  if (messages.length !== 1) throw new Error(`popped ${messages.length} messages instead of 1`);
  return { startMs, servedMs };
}

function show(name: string, { startMs, servedMs }: Timing): void {
  console.log(`${name}: ${startMs.toFixed(1)} ms; with a push and a pop ${servedMs.toFixed(1)} ms`);
}
