// Every read marks the placeholders that `recover --salvage` leaves for lost messages.

import { Queen } from '@queen-ts/client';
import { encodePlaceholder } from '@queen-ts/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

const LOST_ID = '00000000-0000-0000-0000-000000000000';

/** The offsets 0 and 1 of `q` are lost, and 2 is a real `null`. */
function salvaged() {
  const edge = engineEdge();
  const { driver } = edge;
  driver.push([1, 2].map((data) => ({ queue: 'q', data })));
  driver.push({ queue: 'q', data: null });
  const { state } = driver.engine.view(driver.nowUs);
  const block = state.blocks.firstAtOrAfter(state.partitions.numbers.get(1), 0)!;
  const { entryIndex, blockStart: from, blockSize } = block;
  driver.payloads
    .payload({ index: entryIndex, from, toExclusive: from + blockSize, stream: 1 })
    .set(encodePlaceholder({ ...block, stream: 1 }));
  const fetch = async (url, init) => edge.app.request(url, init);
  const queen = new Queen({ url: 'http://127.0.0.1', fetch, handleSignals: false });
  onTestFinished(() => queen.close());
  return { ...edge, queen, lostPosition: entryIndex };
}

const marks = (rows) => rows.map(({ lost, payload }) => [lost, payload]);
const MARKS = [
  [true, null],
  [true, null],
  [undefined, null],
];

test('a fetch, the list and the detail mark lost messages', async () => {
  const { queen, get } = salvaged();
  expect(marks((await queen.queue('q').fetch('Default')).get('Default')!.records)).toEqual(MARKS);
  const { messages } = await get<{ messages: { offset: number }[] }>('/api/v1/messages');
  expect(marks(messages.toSorted((a, b) => a.offset - b.offset))).toEqual(MARKS);
  expect(await get(`/api/v1/messages/1/${LOST_ID}`)).toMatchObject({ lost: true, data: null });
});

test('history() throws at a lost event, and can start after it', async () => {
  const entity = salvaged().queen.queue('q').partition('Default');
  await expect(Array.fromAsync(entity.history())).rejects.toMatchObject({
    code: 'message_lost',
    body: { offset: 0 },
  });
  expect(await Array.fromAsync(entity.history({ from: 2 }))).toMatchObject([{ offset: 2 }]);
});

test('the feed reports lost messages as removed', async () => {
  const { send, lostPosition } = salvaged();
  const { body } = await send('POST', '/api/v1/feed', { from: 1 });
  expect(body).toMatchObject({ entries: [{ offset: 2 }], removedThrough: { q: lostPosition } });
});

test('a link does not copy a lost message', async () => {
  const from = { queue: 'q', partition: 'Default', offset: 0, transactionId: LOST_ID };
  const operations = [{ type: 'link', queue: 'out', from }];
  const { send } = salvaged();
  const { body } = await send('POST', '/api/v1/transaction', { operations });
  expect(body).toMatchObject({ success: false, reason: 'source_gone' });
});

test('a route copies no lost message', async () => {
  const { queen, driver } = salvaged();
  await queen.queue('copy').config({ from: 'q', start: 'all' }).create();
  driver.cycle(() => driver.engine.planRoutes());
  expect(driver.pop({ queue: 'copy' }).messages).toHaveLength(1);
});
