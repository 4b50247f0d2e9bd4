// What a page needs of a watch: the form for an `EventSource`, a token in the URL, its user's subject, and a schema.

import { createTestBroker } from '@queen-ts/server/test-broker';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { COUNTED } from './sdk/fixture.ts';

const grantsOf = (...patterns: string[]) =>
  patterns.map((partition) => ({
    queue: 'q',
    partition,
    ops: ['read', 'consume'] as const,
    group: 'g',
  }));

async function start(patterns = ['{sub}'], limits = {}) {
  const broker = await createTestBroker({ env: JWT_ENV });
  onTestFinished(() => broker.close());
  const jwt = await sign({ role: 'admin' });
  const admin = broker.connect({ bearerToken: jwt });
  const key = await admin.keys.create({ name: 'app', grants: grantsOf(...patterns), limits });
  const mint = async (sub: string) => (await admin.tokens.mint({ key: key.id, sub })).token;
  const open = async (partition: string, token: string, query = '', route = 'watch') => {
    const path = `/api/v1/${route}/queue/q/partition/${encodeURIComponent(partition)}`;
    const { status, headers, body } = await broker.fetch(`${path}?access_token=${token}&${query}`, {
      headers: { accept: 'text/event-stream' },
    });
    const reader = body!.getReader();
    const text = new TextDecoder().decode((await reader.read()).value);
    await reader.cancel();
    return { status, headers, text };
  };
  return { admin, jwt, key, mint, open };
}

test('the first id is an event with data, and resumes in the URL', async () => {
  const { admin, mint, open } = await start();
  const token = await mint('a');
  await admin.queue('q').partition('a').send('old');
  const { text, headers } = await open('a', token, 'offset=end');
  expect(headers.get('cache-control')).toBe('no-store, no-transform');
  const [, id] = /^retry: 1000\nid: (.+:1)\nevent: position\ndata: \{\}\n\n$/.exec(text)!;
  expect((await open('a', token, `after=${id}`)).text).toBe(text);
});

test('only a client token is read from the URL, and only by a watch', async () => {
  const { jwt, key, mint, open } = await start();
  const token = await mint('a');
  const refused = [
    open('b', token),
    open('a', jwt),
    open('a', key.secret),
    open('a', token, '', 'pop'),
  ];
  expect((await Promise.all(refused)).map(({ status }) => status)).toEqual([403, 401, 401, 401]);
});

test('a rate limit makes an EventSource reconnect, but is never taken for an empty partition', async () => {
  const { mint, open } = await start(['{sub}'], { sub_rps: 1, sub_burst: 1 });
  const token = await mint('a');
  await open('a', token);
  expect(await open('a', token)).toMatchObject({
    status: 200,
    text: 'retry: 1000\n: client_rate_limited\n',
  });
  expect(await open('a', token, 'wait=false')).toMatchObject({ status: 429 });
});

test('the subjects of identity providers can watch, and be blocked', async () => {
  const { admin, key, mint, open } = await start(['user:{sub}']);
  for (const sub of [
    'auth0|123',
    'eu-west-1:4f2a',
    'q/8+Zw==',
    'https://id.example/u#1',
    'x'.repeat(250),
  ]) {
    const token = await mint(sub);
    expect((await open(`user:${sub}`, token)).status).toBe(200);
    await admin.keys.block(key.id, sub);
    expect((await open(`user:${sub}`, token)).status).toBe(403);
    expect(await admin.keys.unblock(key.id, sub)).toBe(true);
  }
  for (const sub of ['a*', 'a$&', 'a b', '{sub}', 'x'.repeat(256)])
    await expect(mint(sub)).rejects.toMatchObject({ code: 'invalid_request' });
});

test.each(['{sub}:*', '{sub}:b', 'a:{sub}'])(
  'a subject cannot contain the separator of %s',
  async (pattern) => {
    const { admin, key, mint, open } = await start();
    const earlier = await mint('a:b');
    await admin.keys.setPolicy(key.id, { grants: grantsOf('{sub}', pattern) });
    await expect(mint('a:b')).rejects.toThrow('another separator');
    expect((await open('a:b', earlier)).status).toBe(403);
    expect((await open('a|b', await mint('a|b'))).status).toBe(200);
  },
);

test('a watch reports a payload that its schema rejects, and goes on', async () => {
  const { admin } = await start();
  await admin
    .queue('q')
    .partition('a')
    .push([{ data: 'wrong' }, { data: { n: 2 } }]);
  const events = admin.queue('q', { schema: COUNTED }).partition('a').watch();
  expect([(await events.next()).value, (await events.next()).value]).toMatchObject([
    { type: 'invalid', offset: 0, error: { code: 'invalid_payload' } },
    { type: 'message', payload: { n: 2 }, data: { doubled: 4 } },
  ]);
});
