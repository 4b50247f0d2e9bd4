import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('keeps a tick object, and leaves promises fast and V8 without a complaint', () => {
  const program = `
    import { keepCodeOfNewThreads, tuneHttpThread, tuneRuntime } from ${JSON.stringify(import.meta.resolve('./tune-runtime.ts'))};
    tuneRuntime();
    tuneHttpThread();
    keepCodeOfNewThreads();
    process.nextTick(() => {});
    const kept = Object.getOwnPropertySymbols(globalThis).filter((it) => it.description === 'tick');
    console.log(kept.map((it) => Object.keys(globalThis[it])).join(';'));`;
  const flags = [
    '--conditions=source',
    '--trace-protector-invalidation',
    '--input-type=module',
    '-e',
    program,
  ];
  const { stdout, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' });
  expect(stderr).toBe('');
  expect(stdout).toMatch(/^callback,args$/m);
  expect(stdout).not.toContain('PromiseHook');
});

it('keeps the hidden class of tick objects through many ticks and collections @slow', () => {
  const program = `
    import { tuneHttpThread, tuneRuntime } from ${JSON.stringify(import.meta.resolve('./tune-runtime.ts'))};
    tuneRuntime();
    tuneHttpThread();
    for (let i = 0; i < 20_000; i += 1) {
      await new Promise((resolve) => process.nextTick(resolve));
      if (i % 5000 === 0) gc();
    }
    %DebugPrint(process.nextTick);`;
  const flags = [
    '--conditions=source',
    '--expose-gc',
    '--allow-natives-syntax',
    '--input-type=module',
  ];
  const { stdout } = spawnSync(process.execPath, [...flags, '-e', program], { encoding: 'utf8' });
  const states = stdout.match(/(?<=DefineKeyedOwnPropertyInLiteral )[A-Z]+/g);
  expect(new Set(states)).toEqual(new Set(['MONOMORPHIC']));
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
