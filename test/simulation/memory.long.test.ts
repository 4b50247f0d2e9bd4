// One process runs hundreds of seeds, so nothing may keep a finished run alive.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { runSeeds } from './runner/run-seeds.ts';

/** Its clients run scripts that pop, and its nodes hold over 30 MiB of buffers. */
const SEED = 20_267;

it('frees the buffers of a finished run', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const heldBytes = async (): Promise<number> => {
    await nextTurn();
    // The second collection frees the buffers that the first one has found dead.
    collect();
    collect();
    return process.memoryUsage().arrayBuffers;
  };
  const before = await heldBytes();
  await runSeeds([SEED]);
  expect((await heldBytes()) - before).toBeLessThan(8 * 1024 ** 2);
});
