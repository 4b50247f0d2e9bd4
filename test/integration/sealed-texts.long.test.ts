// The errors of acks, the state of streams and the data of traces on an encrypted queue: in no file, and readable through the API.

import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { filesWith } from '../support/files-with.ts';
import { ackOf, callsOf, GROUP } from './jobs/over-http.ts';

const KEY = { QUEEN_ENCRYPTION_KEY: '0f'.repeat(32) };
const OTHER_KEY = { QUEEN_ENCRYPTION_KEY: 'f0'.repeat(32) };
const SECRET = 'DE44500105175407324931';

async function start(mode: string) {
  const node = await BrokerProcess.launch({ env: KEY });
  onTestFinished(() => node.dispose());
  const s = callsOf((path, init) =>
    fetch(node.url + path.replace('/api/v1/streams/', '/streams/'), init),
  );
  const options = { encryptionEnabled: true, retryLimit: 1, backoffMs: [0] };
  await s.post('/configure', {
    queue: 'q',
    options: { ...options, deadLetterNoticeQueue: 'notices' },
  });
  if (mode === 'pop') await s.send('PUT', `${GROUP}/mode`, { mode, options: { backoffMs: [0] } });
  await s.post('/push', { items: [{ queue: 'q', payload: 1 }] });
  const fail = async (error?: string) => {
    const [message] = await s.pop();
    const { receipt } = message;
    await s.post('/ack', ackOf(message, { status: 'failed', error, receipt }));
    return message;
  };
  const restart = async (key) => {
    await node.kill();
    await node.start(key);
  };
  const files = () => filesWith(node.dataDir, SECRET);
  return { ...s, fail, restart, files };
}

test.each(['ordered', 'pop'])(
  'an error in %s mode is sealed while it is retried, and as a dead letter',
  async (mode) => {
    const s = await start(mode);
    await s.fail(`no account ${SECRET}`);
    const { failures } = await s.get(`${GROUP}/partitions/Default/explain`);
    expect(failures.lastError).toBe(`no account ${SECRET}`);
    if (mode === 'pop') expect((await s.get(`${GROUP}/inflight`)).text).toContain(SECRET);
    // In pop mode the earlier error becomes that of the dead letter.
    await s.fail(mode === 'pop' ? undefined : `no account ${SECRET}`);
    expect((await s.pop('', 'notices'))[0].data).toMatchObject({ errorMessage: '' });
    expect(await s.files()).toEqual([]);

    await s.restart(KEY);
    expect((await s.get('/dlq?queue=q')).messages).toMatchObject([
      { errorMessage: `no account ${SECRET}` },
    ]);
    expect(await s.files()).toEqual([]);
  },
);

test('a repair keeps the last error, and a long one is cut', async () => {
  const s = await start('ordered');
  await s.fail(SECRET + 'é'.repeat(4000));
  await s.post(`${GROUP}/partitions/Default/repair`, { action: 'dlq', offset: 0 });
  const [{ errorMessage }] = (await s.get('/dlq?queue=q')).messages;
  expect(errorMessage).toMatch(new RegExp(`last error: ${SECRET}é{700,1000}\\)$`));
  expect(await s.files()).toEqual([]);
});

test('the state of a stream is sealed, and a node with another key refuses to read it', async () => {
  const s = await start('ordered');
  const { partitionId } = await s.fail(SECRET);
  const query = { name: 'totals', source_queue: 'q', config_hash: 'one' };
  const place = {
    query_id: (await s.post('/streams/v1/queries', query)).query_id,
    partition_id: partitionId,
  };
  const value = { account: SECRET, windowEnd: 5 };
  await s.post('/streams/v1/cycle', { ...place, state_ops: [{ key: 'k', value }] });
  await s.restart(KEY);
  const read = (more = {}) => s.post('/streams/v1/state/get', { ...place, ...more });
  expect((await read()).rows).toMatchObject([{ key: 'k', value }]);
  expect((await read({ ripe_at_or_before: 5 })).rows).toHaveLength(1);
  expect(await s.files()).toEqual([]);

  await s.restart(OTHER_KEY);
  expect(await read()).toMatchObject({ status: 503, code: 'encryption_key_mismatch' });
  const { failures } = await s.get(`${GROUP}/partitions/Default/explain`);
  expect(failures.lastError).toContain('a key that this node lacks');
});

test('the data of a trace is sealed', async () => {
  const s = await start('ordered');
  const { partitionId, transactionId } = await s.fail();
  const data = { account: SECRET };
  await s.post('/traces', { partitionId, transactionId, traceNames: ['n'], data });
  await s.restart(KEY);
  for (const path of ['by-name/n', `${partitionId}/${transactionId}`])
    expect((await s.get(`/traces/${path}`)).traces).toMatchObject([{ data }]);
  expect(await s.files()).toEqual([]);
});

test.each([
  ['plaintext', SECRET],
  ['', '(not stored'],
])('a node without a key, with QUEEN_ENCRYPTION_MISSING_KEY=%s', async (choice, stored) => {
  const s = await start('ordered');
  const [message] = await s.pop();
  await s.restart({ QUEEN_ENCRYPTION_KEY: '', QUEEN_ENCRYPTION_MISSING_KEY: choice });
  await s.post('/ack', ackOf(message, { status: 'failed', error: SECRET }));
  const { failures } = await s.get(`${GROUP}/partitions/Default/explain`);
  expect(failures.lastError).toContain(stored);
});
