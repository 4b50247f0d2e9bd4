// Jobs in several states and with their side rows, for a frozen history.

import { ackCommand, jobsCommand } from '@queen-ts/engine/testing';
import type { EngineDriver } from '@queen-ts/engine/testing';
import { DEFAULT_TENANT, jobIdIn } from '@queen-ts/protocol';
import { taskOptionsOf } from '@queen-ts/protocol';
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
  plan(driver, { kind: 'removeJobs', queue: at.queue, state: 'cancelled', olderThanUs: 0 });
  plan(driver, jobsCommand([{ queue: 'bare' }], driver.mintId()));
  driver.ack(
    driver.pop({ queue: 'bare' }).messages.map((it) => ({ ...it, partition: it.partitionNumber })),
  );
  cancelAfterReplay(driver);
  logData(driver);
  keepMessages(driver);
}

/** Leaves a kept message and a follow-up. */
function keepMessages(driver: EngineDriver): void {
  const items = [
    { id: 'failing' },
    { dependsOn: ['failing'] },
    ...['leads', 'follows', 'merged'].map((id) => ({ id, key: 'k', followUp: true, priority: 3 })),
  ].map((it) => ({ ...it, queue: 'kept', partition: 'p' }));
  plan(driver, jobsCommand(items, driver.mintId(items.length)));
  const [message] = driver.pop({ queue: 'kept', batch: 1 }).messages;
  driver.ack([{ ...message!, partition: message!.partitionNumber, status: 'dlq' }]);
  for (let left = 20; left > 0; left -= 1) driver.cycle(() => driver.engine.planDue());
}

/** Leaves a result, a progress, a held message and a list of dependencies in the log, and removes a record. */
function logData(driver: EngineDriver): void {
  const text = JSON.stringify('x'.repeat(100));
  driver.configure('large', { keepFinishedJobs: 5 });
  plan(
    driver,
    jobsCommand(
      [
        { queue: 'large', id: 'logged' },
        { queue: 'large', id: 'gone' },
      ],
      driver.mintId(2),
    ),
  );
  const { lease: leaseId } = driver.pop({ queue: 'large' });
  plan(driver, { kind: 'changeJob', id: 'logged', action: 'progress', leaseId, progress: text });
  plan(driver, { kind: 'changeJob', id: 'logged', action: 'complete', leaseId, result: text });
  const held = {
    queue: 'large',
    payload: text,
    delayMs: 1e9,
    dependsOn: ['logged', 'logged', 'logged'],
    key: 'k',
  };
  plan(driver, {
    ...jobsCommand([held], driver.mintId()),
    access: { tenant: DEFAULT_TENANT, grants: ['large'] },
  });
  plan(driver, { kind: 'changeJob', id: 'gone', action: 'cancel' });
  plan(driver, { kind: 'removeJobs', queue: 'large', state: 'cancelled', olderThanUs: 0 });
}

/** Leaves a cancellation whose former place has no tombstone yet. */
function cancelAfterReplay(driver: EngineDriver): void {
  const at = { queue: 'replays', group: 'render' };
  plan(driver, jobsCommand([{ ...at, id: 'again' }], driver.mintId()));
  const [message] = driver.pop(at).messages;
  driver.ack([{ ...message, partition: message.partitionNumber, status: 'dlq' }], at.group);
  const id = driver.deadLetters().at(-1).deadLetterId;
  plan(driver, {
    kind: 'replayDeadLetter',
    id,
    onlyFailedGroup: false,
    messageId: driver.mintId(),
  });
  plan(driver, { kind: 'changeJob', id: 'again', action: 'cancel' });
}

/** Leaves pages of several states, with data, a list and an alias. The driver's pages must be small. */
export function fillArchive(driver: EngineDriver): void {
  const at = { queue: 'archived', group: 'g' };
  const items = [
    { id: 'short', transactionId: 't' },
    { id: 'long' },
    { id: 'bare', group: null },
    { id: 'dead' },
    { id: 'dependent', dependsOn: ['short'] },
    { id: 'left-out' },
  ].map((it) => ({ ...at, ...it }));
  const settle = (): void => {
    driver.wait(1);
    while (driver.engine.nextDeadlineUs() <= driver.nowUs)
      driver.cycle(() => driver.engine.planDue());
  };
  plan(driver, jobsCommand(items, driver.mintId(items.length)));
  plan(driver, { kind: 'changeJob', id: 'left-out', action: 'cancel' });
  for (const result of ['1', JSON.stringify('x'.repeat(100)), undefined, 'dlq', '2']) {
    const [message] = driver.pop({ ...at, batch: 1 }).messages;
    const status = result === 'dlq' ? result : 'completed';
    const item = { ...message!, partition: message!.partitionNumber, status } as const;
    plan(driver, {
      ...ackCommand([item], { ...at, hashKey: driver.hashKey }),
      reports: [{ result }],
    });
    settle();
  }
  settle();
  plan(driver, jobsCommand([{ ...at, dependsOn: ['long'] }], driver.mintId()));
}

/** Leaves durable jobs that run, sleep, wait for a child and compensate, and one in the archive. The driver's pages must be small. */
export function fillHistories(driver: EngineDriver): void {
  driver.configure('flows', { durableSteps: true, jobDeadlineSeconds: 3600, jobKeepSeconds: 600 });
  const ids = ['returned', 'stepping', 'sleeping', 'calling', 'cancelling'];
  const items = ids.map((id) => ({ id, queue: 'flows', partition: id }));
  plan(driver, jobsCommand(items, driver.mintId(items.length)));
  for (const id of ids) {
    const [message] = driver.pop({ queue: 'flows', partition: id, group: 'g' }).messages;
    const { lease: leaseId, partitionNumber: partition } = message!;
    const entryOf = (kind, json, delayMs?) => ({ kind, json: Buffer.from(json), delayMs });
    const write = { id, leaseId, from: 0, dueMs: undefined, suspends: false };
    const run = entryOf(
      'step',
      `{"kind":"run","name":"a","result":"${id.repeat(id === 'returned' ? 200 : 1)}"}`,
    );
    plan(driver, { kind: 'jobHistories', writes: [{ ...write, entries: [run] }] });
    const next = { ...write, from: 1, suspends: true };
    if (id === 'returned')
      plan(driver, {
        ...ackCommand([{ ...message!, partition }], { group: 'g', hashKey: driver.hashKey }),
        reports: [{ result: '1' }],
      });
    else if (id === 'calling')
      plan(driver, {
        ...jobsCommand([{ id: 'called', queue: 'children' }], driver.mintId()),
        calls: { ...next, entries: [entryOf('call', '{"kind":"call","name":"b"}')] },
      });
    else if (id !== 'stepping') {
      const sleep = entryOf('step', '{"kind":"sleep","name":"b","delayMs":60000}', 60_000);
      plan(driver, { kind: 'jobHistories', writes: [{ ...next, entries: [sleep] }] });
    }
  }
  const json = Buffer.from('{"kind":"event","event":"e"}');
  plan(driver, { kind: 'jobEvent', id: 'stepping', json, eventId: 'once' });
  plan(driver, { kind: 'changeJob', id: 'cancelling', action: 'cancel' });
  driver.wait(3);
  while (driver.engine.nextDeadlineUs() <= driver.nowUs)
    driver.cycle(() => driver.engine.planDue());
}

/** Submits, starts and completes plain jobs in one partition and in two, with and without results. One job takes two steps. */
export function fillRanges(driver: EngineDriver): void {
  const at = { queue: 'ranges', group: 'g' };
  const items = ['a', 'a', 'a', 'b', 'b', 'b'].map((partition) => ({ ...at, partition }));
  plan(driver, jobsCommand(items, driver.mintId(items.length)));
  const { messages } = driver.pop({ ...at, partition: 'a', batch: 3 });
  const acks = messages.map((it) => ({ ...it, partition: it.partitionNumber }));
  plan(driver, {
    ...ackCommand(acks, { ...at, hashKey: driver.hashKey }),
    reports: [{ result: '1' }, { result: JSON.stringify('x'.repeat(100)) }, null],
  });
  driver.pop({ ...at, partition: 'b', batch: 1, autoAck: true });
  const [{ id, lease: leaseId }] = driver.pop({ ...at, partition: 'b', batch: 1 }).messages;
  for (const from of [0, 1]) {
    const entries = [{ kind: 'step', json: Buffer.from(`{"kind":"run","name":"${from}"}`) }];
    plan(driver, {
      kind: 'jobHistories',
      writes: [{ id: jobIdIn(id), leaseId, from, entries, suspends: false }],
    });
  }
}

/** Leaves a definition of each kind, and one whose queue is deleted. */
export function fillTasks(driver: EngineDriver): void {
  const options = taskOptionsOf({ retryLimit: 2, jobDeadlineSeconds: 60, durableSteps: true });
  for (const [queue, by, more] of [
    ['task.ordered', 'startingWorker', { ordered: true, checksResults: true }],
    ['task.debounced', 'startingWorker', { debounce: { waitMs: 1000, atMostMs: 5000 } }],
    ['task.submitted', 'submitter', {}],
    ['task.deleted', 'startingWorker', {}],
  ] as const) {
    const definition = { ordered: false, checksResults: false, options, ...more };
    const secrets = { queueId: driver.mintId(), secret: new Uint8Array(32) };
    plan(driver, { kind: 'setTask', queue, definition, by, ...secrets });
  }
  driver.deleteQueue('task.deleted');
}
