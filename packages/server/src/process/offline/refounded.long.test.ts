// What a cluster that is founded from old data must not repeat.

import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startBroker } from '../../embed.ts';
import { recoverMember, restoreBackup } from './operations.ts';

const SETTINGS = { nodeId: 1, dedupMemoryBytes: 2 ** 24 };

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'queen-refounded-'));
});
afterEach(() => rm(folder, { recursive: true, force: true }));

async function run(name, use) {
  await using broker = await startBroker({ dir: join(folder, name), port: 0 });
  const ask = async (method, path, body?) => {
    const init = { method, body: JSON.stringify(body) };
    return (await fetch(`${broker.url}/api/v1${path}`, init)).json();
  };
  const backUp = async () =>
    writeFile(join(folder, 'backup'), await buffer(broker.client.admin.backup()));
  return await use({ ask, backUp });
}

const restore = (name) =>
  restoreBackup({ file: join(folder, 'backup'), dir: join(folder, name) }, SETTINGS);

test('tokens and versions rise through restores of one backup and a recovery', async () => {
  const numbers = [];
  const takeTurns = async ({ ask }) => {
    for (let turn = 0; turn < 3; turn += 1) {
      const { results } = await ask('POST', '/locks', [
        { op: 'acquire', name: 'l', ttlSeconds: 60 },
      ]);
      const [{ token }] = results;
      await ask('POST', '/locks', [{ op: 'release', name: 'l', token }]);
      numbers.push(token, (await ask('PUT', '/kv/n/k', { value: 1, forever: true })).version);
    }
  };
  await run('source', ({ backUp }) => backUp());
  await cp(join(folder, 'source'), join(folder, 'copy'), { recursive: true });
  await run('source', takeTurns);
  for (const name of ['first', 'second']) {
    await restore(name);
    await run(name, takeTurns);
  }
  await recoverMember({ dir: join(folder, 'copy'), isConfirmed: true }, SETTINGS);
  await run('copy', takeTurns);
  await run('copy', takeTurns);
  expect(numbers.slice(0, 2)).toEqual([1, 2]);
  expect(numbers).toEqual([...new Set(numbers)].toSorted((a, b) => a - b));
  expect(numbers.every(Number.isSafeInteger)).toBe(true);
});

test('a receipt of the lost history does not settle the message that now has its offset', async () => {
  const deliver = async (ask, payload) => {
    await ask('POST', '/push', { items: [{ queue: 'q', payload }] });
    return (await ask('GET', '/pop/queue/q?consumerGroup=w&wait=false')).messages[0].receipt;
  };
  const ack = async (ask, receipt) =>
    (await ask('POST', '/ack', { receipt, status: 'completed' }))[0].success;
  const lost = await run('source', async ({ ask, backUp }) => {
    await ask('POST', '/configure', { queue: 'q', options: {} });
    await ask('PUT', '/consumer-groups/w/queues/q/mode', { mode: 'pop' });
    await backUp();
    return deliver(ask, 'lost');
  });
  await restore('restored');
  await run('restored', async ({ ask }) => {
    const current = await deliver(ask, 'another');
    expect(await ack(ask, lost)).toBe(false);
    expect(await ack(ask, current)).toBe(true);
  });
});
