// A backup waits for its checkpoint, but not for one that keeps failing.

import { expect, it } from 'vitest';
import { nodeStopping } from '../broker/refusals.ts';
import { ManualTime } from '../testing/manual-scheduler.ts';
import { BackupSource } from './backup-source.ts';

function sourceOf(next?) {
  const time = new ManualTime();
  const status = { checkpoints: { isFailing: false } };
  const checkpoints = { newest: { index: 3 } };
  const messages = { isDamaged: false };
  const source = new BackupSource({
    broker: { read: async () => undefined },
    local: {
      replica: {
        settings: {},
        isCurrent: true,
        appliedIndex: 7,
        engine: { identity: { clusterId: [1, 2, 3, 4] } },
      },
      log: { messages },
      versions: { range: { min: 3 } },
      requestCheckpoint: () => {},
      status: () => status,
    },
    checkpoints,
    snapshots: { open: async () => ({ position: checkpoints.newest, next }) },
    clock: time,
    scheduler: time,
  });
  return { source, time, status, checkpoints, messages };
}

it('is refused with the cause while checkpoints fail, and works again afterwards', async () => {
  const { source, time, status, checkpoints } = sourceOf();
  let refusal;
  source.open(Infinity).catch((error) => (refusal = error));
  await time.settle();
  await time.pass(20_000);
  expect(refusal).toBeUndefined();

  status.checkpoints.isFailing = true;
  await time.pass(20_000);
  expect(refusal).toMatchObject({
    code: 'retry',
    message: expect.stringContaining('cannot write checkpoints'),
  });

  status.checkpoints.isFailing = false;
  checkpoints.newest = { index: 7 };
  expect((await source.open(Infinity)).position).toEqual({ index: 7 });
});

it('waits for the repair of a segment', async () => {
  const { source, time, checkpoints, messages } = sourceOf();
  checkpoints.newest = { index: 7 };
  messages.isDamaged = true;
  let backup;
  void source.open(Infinity).then((it) => (backup = it));
  await time.settle();
  await time.pass(50_000);
  expect(backup).toBeUndefined();

  messages.isDamaged = false;
  await time.pass(20_000);
  expect(backup.position).toEqual({ index: 7 });
});

it('names a stop of the node as the cause of a failed read', async () => {
  const { source, checkpoints } = sourceOf(() => Promise.reject(new Error('closed')));
  checkpoints.newest = { index: 7 };
  const backup = await source.open(Infinity);
  await expect(backup.next()).rejects.toThrow('closed');

  source.stop();
  await expect(backup.next()).rejects.toThrow(nodeStopping().message);
});
