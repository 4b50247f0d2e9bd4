// The search for messages: complete, bounded, resumable, and ended by a client that leaves.

import { expect, test } from 'vitest';
import { CALLER_CONFIG } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

interface Step {
  messages: { queue: string; partition: string; offset: number }[];
  scanned: number;
  next: string | null;
}

function start(config = {}, driver?) {
  const edge = engineEdge({ bodyBytesMax: 2 ** 24, admitBytesMax: 2 ** 26, ...config }, driver);
  edge.driver.checksRows = false;
  const push = async (items: object[] | string) => {
    const body =
      typeof items === 'string'
        ? items
        : { items: items.map((it) => ({ queue: 'q', payload: 0, ...it })) };
    return (await edge.send('POST', '/api/v1/push', body)).body as { transaction_id: string }[];
  };
  const step = (query: string) => edge.get<Step>(`/api/v1/find/messages?${query}`);
  const steps = async (query: string) => {
    const all = [await step(query)];
    while (all.at(-1).next !== null) all.push(await step(`${query}&cursor=${all.at(-1).next}`));
    return all;
  };
  const places = async (query: string) =>
    (await steps(query)).flatMap(({ messages }) =>
      messages.map((it) => `${it.queue}/${it.partition}/${it.offset}`),
    );
  return { ...edge, push, step, steps, places };
}

test('an id is found through the index first, and once, however often it was used', async () => {
  const { send, push, driver, steps, places } = start();
  await send('POST', '/api/v1/configure', { queue: 'q', options: { dedupWindowSeconds: 1 } });
  await push([
    { partition: 'a', transactionId: 'x' },
    { partition: 'a', transactionId: 'y' },
  ]);
  driver.nowUs += 3_600_000_000;
  await push([
    { partition: 'a', transactionId: 'x' },
    { queue: 'r', transactionId: 'x' },
  ]);
  const [first] = await steps('transactionId=x');
  expect([first.scanned, first.messages.length]).toEqual([0, 2]);
  for (const limit of [1, 100]) {
    const found = await places(`transactionId=x&limit=${limit}`);
    expect(found.toSorted()).toEqual(['q/a/0', 'q/a/2', 'r/Default/0']);
  }
  expect(await places('transactionId=x&queue=r')).toEqual(['r/Default/0']);
  expect(await places('transactionId=x&queue=none')).toEqual([]);
});

test.each([3, 40])(
  'an id in %i partitions is listed once if it is forgotten meanwhile',
  async (count) => {
    const { push, driver, step } = start();
    const names = Array.from({ length: count }, (_, i) => `p${i}`);
    await push(names.map((partition) => ({ partition, transactionId: 'x' })));
    const all = [await step('transactionId=x')];
    driver.nowUs += 86_400_000_000;
    await push([{ transactionId: 'y' }]);
    while (all.at(-1).next !== null)
      all.push(await step(`transactionId=x&cursor=${all.at(-1).next}`));
    expect(all.flatMap(({ messages }) => messages.map((it) => it.partition))).toEqual(names);
  },
);

test('an id that the broker minted is found', async () => {
  const { push, places } = start();
  const results = await push([{ payload: 0 }, { payload: 1 }, { payload: 2 }]);
  expect(await places(`transactionId=${results[1]!.transaction_id}`)).toEqual(['q/Default/1']);
});

test('text is found in any case and behind escapes, and not in headers or ids', async () => {
  const { push, places } = start();
  await push(String.raw`{"items":[
    {"queue":"q","payload":{"name":"REN\u00C9"}},
    {"queue":"q","payload":"René \"x\" a\/b"},
    {"queue":"q","payload":"C:\\Users\\u00e9"},
    {"queue":"q","payload":1,"transactionId":"rené","headers":{"by":"rené"}}]}`);
  const find = (text: string) => places(`text=${encodeURIComponent(text)}`);
  expect(await find('rené')).toEqual(['q/Default/0', 'q/Default/1']);
  expect(await find('"x" a/b')).toEqual(['q/Default/1']);
  expect(await find('c:\\users\\')).toEqual(['q/Default/2']);
});

test('times and a partition narrow the search', async () => {
  const { push, driver, places } = start();
  const times: string[] = [];
  for (let i = 0; i < 5; i += 1) {
    times.push(new Date(driver.nowUs / 1000).toISOString());
    driver.nowUs += 1_000_000;
    await push(['a', 'b'].map((partition) => ({ partition, payload: 'hit' })));
    driver.nowUs += 1_000_000;
  }
  expect(await places(`text=hit&partition=b&from=${times[2]}&to=${times[4]}`)).toEqual([
    'q/b/2',
    'q/b/3',
  ]);
});

test('a step ends within a block, and the steps together read every message once', async () => {
  const { push, steps } = start();
  const filler = 'x'.repeat(10_000);
  const item = (i: number) => ({ payload: [i % 500 === 499 ? 'needle' : '', filler] });
  await push(Array.from({ length: 1000 }, (_, i) => item(i)));
  await push(Array.from({ length: 1000 }, (_, i) => ({ ...item(i), partition: `p${i % 7}` })));
  const all = await steps('text=needle');
  expect(Math.max(...all.map(({ scanned }) => scanned))).toBeLessThan(900);
  expect(all.reduce((sum, { scanned }) => sum + scanned, 0)).toBe(2000);
  expect(all.flatMap(({ messages }) => messages)).toHaveLength(4);
});

test('a search goes on after its queue was deleted', async () => {
  const { push, send, step } = start();
  await push([{ payload: 'hit' }, { payload: 'hit' }, { queue: 'r', payload: 'hit' }]);
  const { next } = await step('text=hit&limit=1');
  await send('DELETE', '/api/v1/resources/queues/q');
  expect(await step(`text=hit&cursor=${next}`)).toMatchObject({
    messages: [{ queue: 'r' }],
    next: null,
  });
});

test('encrypted payloads are searched, and those that cannot be are counted', async () => {
  const { push, send, step, driver } = start({ encryptionKey: CALLER_CONFIG.encryptionKey });
  await send('POST', '/api/v1/configure', { queue: 'q', options: { encryptionEnabled: true } });
  await push([{ payload: 'secret' }, { queue: 'r', payload: 'secret'.repeat(200_000) }]);
  expect(await step('text=secret')).toMatchObject({ messages: [{ data: 'secret' }], skipped: 1 });
  expect(await start({}, driver).step('text=secret')).toMatchObject({ messages: [], skipped: 2 });
});

test('a search ends in the slice after its client has left', async () => {
  const { app, broker, push } = start();
  await push(Array.from({ length: 2000 }, () => ({ payload: 'x'.repeat(1000) })));
  const slicesOf = async (leavesAfter: number) => {
    const client = new AbortController();
    let slices = 0;
    broker.read = async (read) => {
      for (const running = read(broker.view()); ; slices += 1) {
        if (slices === leavesAfter) client.abort();
        const slice = running.next();
        if (slice.done) return slice.value;
      }
    };
    await app.request('/api/v1/find/messages?text=y', { signal: client.signal });
    return slices;
  };
  expect(await slicesOf(Infinity)).toBeGreaterThan(50);
  expect(await slicesOf(3)).toBe(3);
});

test.each([
  ['messages', 'exactly one'],
  ['messages?text=a&transactionId=b', 'exactly one'],
  ['messages?text=a&cursor=s999999999999999-0', 'cursor must be'],
  ['messages?text=a&from=soon', 'from must be'],
  ['partitions', 'parameter name'],
])('%s is refused with its cause', async (target, cause) => {
  const { status, text } = await start().send('GET', `/api/v1/find/${target}`);
  expect([status, text]).toEqual([400, expect.stringContaining(cause)]);
});

test('a partition is found in every queue that has it', async () => {
  const { push, get } = start();
  await push(
    ['q', 'r', 'r', 's'].map((queue) => ({ queue, partition: queue === 's' ? 'ab' : 'a' })),
  );
  expect(await get('/api/v1/find/partitions?name=a')).toMatchObject({
    partitions: [
      { queue: 'q', messages: 1 },
      { queue: 'r', messages: 2 },
    ],
    truncated: false,
  });
  expect(await get('/api/v1/find/partitions?name=a&limit=1')).toMatchObject({ truncated: true });
});
