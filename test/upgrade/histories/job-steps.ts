// Jobs in several states and with their side rows, for a frozen history.

import { jobsCommand } from '@queen-ts/engine/testing';
import type { EngineDriver } from '@queen-ts/engine/testing';
import { plan } from './feature-steps.ts';

export function fillJobs(driver: EngineDriver): void {
  const at = { queue: 'reports', group: 'render' };
  const items = [
    { id: 'done', transactionId: 't' },
    { id: 'done' },
    { id: 'unwanted' },
    { key: 'k', ttlSeconds: 60 },
    { dependsOn: ['done'], delayMs: 1000 },
    { dependsOn: ['unwanted'] },
    { dependsOn: ['unknown'] },
  ];
  plan(
    driver,
    jobsCommand(
      items.map((it) => ({ ...at, ...it })),
      driver.mintId(items.length),
    ),
  );
  const { lease } = driver.pop({ ...at, batch: 1 });
  plan(driver, {
    kind: 'changeJob',
    id: 'done',
    action: 'complete',
    leaseId: lease,
    result: '"😀"',
    progress: '1',
  });
  plan(driver, { kind: 'changeJob', id: 'unwanted', action: 'cancel' });
  plan(driver, {
    kind: 'kv',
    ops: [{ op: 'delete', ns: 'queen-jobs', key: 'unwanted', required: false }],
  });
  const value =
    '{"state":"completed","queue":"bare","partition":"p","ttlSeconds":9,"keepSeconds":9}';
  plan(driver, {
    kind: 'kv',
    ops: [{ op: 'put', ns: 'queen-jobs', key: 'row', value, ttlSeconds: 86_400, required: false }],
  });
  plan(driver, jobsCommand([{ queue: 'bare' }], driver.mintId()));
  driver.ack(
    driver.pop({ queue: 'bare' }).messages.map((it) => ({ ...it, partition: it.partitionNumber })),
  );
  cancelAfterReplay(driver);
  changeLargeRecord(driver);
  completeWithoutRoom(driver);
}

/** The result stays in the log. */
function completeWithoutRoom(driver: EngineDriver): void {
  plan(driver, jobsCommand([{ queue: 'full', id: 'logged' }], driver.mintId()));
  const { lease: leaseId } = driver.pop({ queue: 'full' });
  const { stateBytesMax } = driver.limits;
  Object.assign(driver.limits, { stateBytesMax: 1 });
  const result = JSON.stringify('x'.repeat(100));
  plan(driver, { kind: 'changeJob', id: 'logged', action: 'complete', leaseId, result });
  Object.assign(driver.limits, { stateBytesMax });
}

function changeLargeRecord(driver: EngineDriver): void {
  plan(driver, jobsCommand([{ queue: 'large', id: 'large' }], driver.mintId()));
  const { lease: leaseId } = driver.pop({ queue: 'large' });
  const progress = JSON.stringify('x'.repeat(600));
  plan(driver, { kind: 'changeJob', id: 'large', action: 'progress', leaseId, progress });
  plan(driver, { kind: 'changeJob', id: 'large', action: 'cancel' });
}

/** Leaves a cancellation whose former place has no tombstone yet. */
function cancelAfterReplay(driver: EngineDriver): void {
  const at = { queue: 'replays', group: 'render' };
  plan(driver, jobsCommand([{ ...at, id: 'again' }], driver.mintId()));
  const [message] = driver.pop(at).messages;
  driver.ack([{ ...message, partition: message.partitionNumber, status: 'dlq' }], at.group);
  const id = driver.deadLetters().at(-1).deadLetterId;
  plan(driver, { kind: 'replayDeadLetter', id, messageId: driver.mintId() });
  plan(driver, { kind: 'changeJob', id: 'again', action: 'cancel' });
}
