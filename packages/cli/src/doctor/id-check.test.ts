import { expect, test } from 'vitest';
import { checkIds } from './id-check.ts';

function check(options) {
  const defaults = { dedupWindowSeconds: 3600, completedRetentionSeconds: 604_800 };
  const admin = {
    getQueueRates: async () => ({ queues: [{ queue: 'q', pushPerSecond: 1000 }] }),
    listQueues: async () => ({ queues: [{ name: 'q', options: { ...defaults, ...options } }] }),
  };
  return checkIds({ admin });
}

test('says what a week of ids will take', async () => {
  expect(await check({})).toMatchObject({
    status: 'info',
    detail: expect.stringMatching(
      /^q keeps .* for 7d, .* 1\.\d+ GiB of memory and 20(\.3)? GiB of disk$/,
    ),
  });
});

test.each([{ idRetentionSeconds: 3600 }, { dedupWindowSeconds: 0 }])(
  'is content with %o',
  async (options) => {
    expect((await check(options)).status).toBe('ok');
  },
);
