// A queue is deleted during a slow backup. Its messages share their log records with those of a queue
// that stays, so every record is rewritten.

import { createHash } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { BrokerProcess } from '../../../support/broker-process.ts';
import { storedBytesIn } from '../../../support/directory-bytes.ts';
import type { HttpClient } from '../../../support/http-client.ts';
import { readEverything } from '../../../support/push-load.ts';
import { fetchBackup } from '../../../support/restored-broker.ts';
import { untilStateIsServed } from '../../../support/state-sample.ts';
import { MemberCluster } from '../harness/member-cluster.ts';
import { cli } from './operator.ts';

const [PUSHES, KEPT, DROPPED] = [60, 40, 24];
const POLLING = { interval: 1000, timeout: 150_000 };

function payloadOf(n: number): string {
  return createHash('shake256', { outputLength: 15_000 }).update(`${n}`).digest('base64');
}

async function expectEveryMessage(client: HttpClient, group: string): Promise<void> {
  const messages = await readEverything(client, 'keep', group);
  expect(messages.length).toBe(PUSHES * KEPT);
  expect(messages.findIndex(({ data }, n) => data !== payloadOf(n))).toBe(-1);
}

it('keeps every other message on every member and in the backup, and frees the space afterwards', async () => {
  const environment = {
    QUEEN_RAFT_DURABLE_EVERY_BYTES: '4194304',
    QUEEN_RAFT_ELECTION_MS: '2000',
  };
  const cluster = await MemberCluster.found({ size: 3, environment });
  onTestFinished(() => cluster.dispose());
  const { client, url, dataDirectory } = cluster.member(1);
  await untilStateIsServed(client);
  for (let push = 0; push < PUSHES; push++) {
    const items = (queue: string, length: number, first: number) =>
      Array.from({ length }, (_, i) => ({
        queue,
        payload: payloadOf(first + push * length + i),
      }));
    await client.push([...items('keep', KEPT, 0), ...items('drop', DROPPED, 1e6)]);
  }
  const hasReclaimed = async (id: number) => {
    await client.push([{ queue: 'trickle', payload: 1 }]);
    const member = cluster.member(id);
    return (await storedBytesIn(member.dataDirectory)) < 1.25 * PUSHES * KEPT * payloadOf(0).length;
  };

  const path = `${dataDirectory}.backup`;
  onTestFinished(() => rm(path, { force: true }));
  const file = await open(path, 'w');
  const backup = (await fetchBackup(url)).body!.getReader();
  let readBytes = 0;
  const readUpTo = async (bytes: number) => {
    while (readBytes < bytes) {
      const { value } = await backup.read();
      if (value === undefined) return;
      await file.appendFile(value);
      readBytes += value.length;
    }
  };
  await client.deleteQueue('drop');
  const startMs = performance.now();
  const haveOthersReclaimed = async () => {
    // At 240 KB a second, the backup outlasts the deadline.
    await readUpTo(240 * (performance.now() - startMs));
    return (await hasReclaimed(2)) && hasReclaimed(3);
  };
  await expect.poll(haveOthersReclaimed, POLLING).toBe(true);
  expect(await hasReclaimed(1)).toBe(false);
  await readUpTo(Infinity);
  await file.close();
  await expect.poll(() => hasReclaimed(1), POLLING).toBe(true);

  await Promise.all(cluster.members.map((id) => cluster.kill(id)));
  await Promise.all(cluster.members.map((id) => cluster.start(id)));
  await cluster.healthy();
  for (const id of cluster.members) {
    await cluster.lead(id);
    await expectEveryMessage(cluster.member(id).client, `reader-${id}`);
  }
  const restored = await BrokerProcess.launch({
    fillDataDir: async (dir) => {
      const { code, stderr } = await cli('backup', 'restore', path, '--dir', dir);
      expect(code, stderr).toBe(0);
    },
  });
  onTestFinished(() => restored.dispose());
  await expectEveryMessage(restored.client, 'reader');
}, 480_000);
