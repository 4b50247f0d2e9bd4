// How listings learn of pauses from brokers of any release.

import { QueenError } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { withPaused } from './flow-control.ts';

const ROWS = [{ queue: 'orders', group: 'billing' }];

const mark = (listFlowControls) => withPaused({ admin: { listFlowControls } }, ROWS, (row) => row);
const refusing = (code, status) => () => Promise.reject(new QueenError(code, 'no', { status }));

test('a token that may not list the pauses sees none', async () => {
  expect(await mark(refusing('forbidden', 403))).toEqual(ROWS);
});

test('any other failure is passed on', async () => {
  await expect(mark(refusing('no_leader', 503))).rejects.toMatchObject({ code: 'no_leader' });
});

test("a pause beyond the broker's default page is found", async () => {
  const limited = Array.from({ length: 1000 }, (_, i) => ({ queue: 'mail', group: `g${i}` }));
  const items = [...limited, { ...ROWS[0], pause: {} }];
  const list = async ({ limit = 1000 }) => ({ items: items.slice(0, limit) });
  expect(await mark(list)).toMatchObject([{ paused: true }]);
});
