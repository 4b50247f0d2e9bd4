import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { appendTo, checkpointAt, openAsStart } from '../testing/snapshot-nodes.ts';

it("recognises a receiver's segments that end before the log's start, though its own moves are behind", async () => {
  const path = await mkdtemp(join(tmpdir(), 'queen-storage-'));
  onTestFinished(() => rm(path, { recursive: true }));
  const sender = await openAsStart(path);
  onTestFinished(() => sender.directory.close());
  await appendTo(sender, 12);
  await checkpointAt(sender, 10);
  await checkpointAt(sender, 12);
  await sender.log.compact(10);

  const omit = async (term: number) => {
    const snapshot = (await sender.directory.snapshots.open())!;
    const index = snapshot.omit!(Buffer.from(JSON.stringify([{ index: 5, movedIndex: 5, term }])));
    await snapshot.close();
    return index;
  };
  expect([await omit(1), await omit(2)]).toEqual([5, 0]);
});
