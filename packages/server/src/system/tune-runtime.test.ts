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
