// A task whose child will never have room gets an error in its code.

import { task } from '@queen-ts/client';
import { expect, test, vi } from 'vitest';
import { start, stateOf } from './sdk-scene.ts';

test('a call that the state budget cannot take rejects with state_full', async () => {
  const { queen, clock } = await start({ env: { QUEEN_STATE_MAX_BYTES: 5000 } });
  const leaf = task('leaf', { run: () => 1 });
  const flow = task('flow', {
    run: (_, { step }) =>
      Promise.all(Array.from({ length: 50 }, () => step.call('leaf', leaf, null))).catch(
        (it) => it.code,
      ),
  });
  const job = await queen.submit(flow, null);
  void queen.work(flow);
  await vi.waitFor(
    async () => {
      await clock.advance(60_000);
      expect(await stateOf(job)).toBe('completed');
    },
    { timeout: 20_000, interval: 20 },
  );
  expect(await job.result()).toBe('state_full');
});
