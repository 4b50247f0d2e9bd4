// What the module of a thread does beside its tasks.

import { expect, test } from 'vitest';
import { start } from './sdk-scene.ts';

const MODULE = new URL('./thread-module.ts', import.meta.url);

test('a module that starts threads itself ends the worker', async () => {
  const { queen } = await start();
  const worker = queen.work(`${MODULE}?works`, { threads: 1 });
  await expect(worker).rejects.toThrow('move that call to another file');
});
