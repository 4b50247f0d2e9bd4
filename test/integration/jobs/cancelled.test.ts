// The ways in which the message of a cancelled job could come back.

import { describe, expect, test } from 'vitest';
import { GROUP, start } from './over-http.ts';

const START = { timestamp: '2000-01-01T00:00:00Z' };

describe.each(['ordered', 'pop'])('in %s mode, a seek delivers no cancelled job', (mode) => {
  test.each(['expired', 'deleted'])('whose record is %s', async (how) => {
    const { submit, pop, post, send, clock, states } = await start({}, mode);
    await submit({ id: 'a', ttlSeconds: 1 }, 'b');
    await post('/jobs/a/cancel');
    await pop('autoAck=true');
    await (how === 'expired' ? clock.advance(3000) : send('DELETE', '/kv/queen-jobs/a'));
    await post(`${GROUP}/seek`, START);
    expect([await states('a'), await pop()]).toMatchObject(['', [{ data: 'b' }]]);
    expect(await pop('consumerGroup=audit&batch=9')).toHaveLength(2);
  });

  test.each([{ status: 'dlq' }, { resultFollows: true }])('after the ack %j', async (fields) => {
    const { submit, pop, ack, post } = await start({}, mode);
    await submit('a');
    await ack((await pop())[0], fields);
    await post('/jobs/a/retry');
    expect((await post('/jobs/a/cancel')).cancelled).toBe(true);
    await post(`${GROUP}/seek`, START);
    expect(await pop()).toEqual([]);
  });
});

test('a copy that is made after the record has expired is cancelled too', async () => {
  const { submit, pop, post, send, clock } = await start();
  await submit({ id: 'a', ttlSeconds: 1 }, 'b');
  await post('/jobs/a/cancel');
  await pop('autoAck=true');
  await clock.advance(3000);
  await send('DELETE', GROUP);
  const query = 'where=data != "c"&batch=9';
  const first = await pop(query);
  await clock.advance(1000);
  expect([...first, ...(await pop(query))]).toMatchObject([{ data: 'b' }]);
});

test('no replay runs a cancelled job after its record has expired', async () => {
  const { submit, pop, ack, get, post, clock } = await start();
  await submit({ id: 'a', ttlSeconds: 1 });
  await post('/jobs/a/cancel');
  await pop();
  await ack((await pop('consumerGroup=audit'))[0], { status: 'dlq' });
  await clock.advance(3000);
  await post(`/dlq/${(await get('/dlq')).messages[0].id}/replay`);
  expect([await pop(), await pop('consumerGroup=audit')]).toMatchObject([[], [{ data: 'a' }]]);
});

test.each(['before', 'after'])('a copy from %s a retry is cancelled with its job', async (when) => {
  const { submit, pop, ack, post, clock } = await start();
  await submit('a', 'b');
  await ack((await pop())[0], { status: 'dlq' });
  if (when === 'after') await post('/jobs/a/retry');
  await post('/configure', { queue: 'r', options: { from: 'q', start: 'all' } });
  await clock.advance(1000);
  await post('/jobs/a/retry');
  expect((await post('/jobs/a/cancel')).cancelled).toBe(true);
  expect(await pop('batch=9', 'r')).toMatchObject([{ data: 'b' }]);
});
