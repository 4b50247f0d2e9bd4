import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('leaves promises fast and V8 without a complaint', () => {
  const program = `
    import { keepCodeOfNewThreads, tuneHttpThread, tuneRuntime } from ${JSON.stringify(import.meta.resolve('./tune-runtime.ts'))};
    tuneRuntime();
    tuneHttpThread();
    keepCodeOfNewThreads();`;
  const flags = [
    '--conditions=source',
    '--trace-protector-invalidation',
    '--input-type=module',
    '-e',
    program,
  ];
  const { stdout, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' });
  expect(stderr).toBe('');
  expect(stdout).not.toContain('PromiseHook');
});

it('shrinks the young generation of later threads alone', () => {
  const program = `
    import { shrinkHeapOfNewThreads } from ${JSON.stringify(import.meta.resolve('./tune-runtime.ts'))};
    import { once } from 'node:events';
    import { getHeapStatistics } from 'node:v8';
    import { Worker } from 'node:worker_threads';
    const code = 'worker_threads.parentPort.postMessage(v8.getHeapStatistics().heap_size_limit)';
    const imports = 'import v8 from "node:v8"; import worker_threads from "node:worker_threads";';
    const limits = async () => [
      getHeapStatistics().heap_size_limit,
      ...(await once(new Worker(imports + code, { eval: true }), 'message')),
    ];
    const before = await limits();
    shrinkHeapOfNewThreads();
    console.log((await limits()).map((it, i) => (it - before[i]) / 2 ** 20).join());`;
  const flags = ['--conditions=source', '--max-semi-space-size=8', '--input-type=module'];
  const { stdout } = spawnSync(process.execPath, [...flags, '-e', program], { encoding: 'utf8' });
  // V8 counts a semi-space three times in the limit.
  expect(stdout).toBe('0,-18\n');
});
