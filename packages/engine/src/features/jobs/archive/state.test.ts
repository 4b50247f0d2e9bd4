// How many pages of the archive a request reads without a pause, and how much one step writes.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { completed } from '../../../state/view.ts';
import type { Read } from '../../../state/view.ts';
import { dump, EngineDriver, jobsCommand } from '../../../testing.ts';
import { callsCommand } from '../../../testing/jobs.ts';
import { setModeCommand } from '../../../testing/pop-mode.ts';
import { readJobPage } from '../queries/list.ts';
import { readJob, readJobsById } from '../queries/read.ts';
import { readDependencies } from '../queries/results.ts';
import { Jobs } from '../records/state.ts';

/** Completes and archives jobs. In `ids`, each lies in another page than the one before it. */
function start(
  pageCount: number,
  jobsMax: number,
  status = 'completed',
  fields?: (i: number) => object,
) {
  const driver = new EngineDriver({ jobPages: { jobsMax, waitUs: 1_000_000 } });
  driver.checksRows = false;
  const { archive } = driver.engine.state.feature(Jobs);
  const submit = (items: object[]) =>
    driver.plan(
      jobsCommand(
        items.map((it) => ({ queue: 'q', group: 'g', partition: 'p', payload: '1', ...it })),
        driver.mintId(items.length),
      ),
    );
  const ids = Array.from(
    { length: pageCount * jobsMax },
    (_, i) => `j${(i % pageCount) * jobsMax + Math.floor(i / pageCount)}`,
  );
  for (let from = 0; from < ids.length; from += 500) {
    submit(
      ids.slice(from, from + 500).map((_, i) => ({ id: `j${from + i}`, ...fields?.(from + i) })),
    );
    const { messages } = driver.pop({ queue: 'q', group: 'g', batch: 500, partitions: 0 });
    driver.ack(
      messages.map((it) => ({ ...it, partition: it.partitionNumber, status })),
      'g',
    );
  }
  rest(driver);
  expect(archive.pages.count).toBe(pageCount);
  const thousands = Array.from({ length: Math.ceil(ids.length / 1000) }, (_, i) => ({
    id: `after-${i}`,
    dependsOn: ids.slice(1000 * i, 1000 * (i + 1)),
  }));
  return { driver, archive, submit, ids, thousands };
}

/** Long enough for all finished jobs to move. */
function rest(driver: EngineDriver): void {
  for (let i = 0; i < 3; i += 1) {
    driver.wait(5);
    while (driver.engine.nextDeadlineUs() <= driver.nowUs + 10)
      driver.cycle(() => driver.engine.planDue());
  }
}

test('a cancelled job that comes back from the archive shows its payload', () => {
  const { driver, archive, submit } = start(1, 1);
  submit([{ id: 'it', key: 'k', ttlSeconds: 60 }]);
  submit([{ id: 'after', key: 'k', followUp: true }]);
  driver.plan({ kind: 'changeJob', id: 'it', action: 'cancel' });
  rest(driver);
  const [message] = driver.pop({ queue: 'q', group: 'g' }).messages;
  driver.ack([{ ...message, partition: message.partitionNumber, status: 'dlq' }], 'g');
  rest(driver);
  const isArchived = () => archive.withId(DEFAULT_TENANT, 'it') !== undefined;
  expect(isArchived()).toBe(true);
  // Its failed follow-up still needs it when it expires.
  driver.wait(60);
  rest(driver);
  expect(isArchived()).toBe(false);
  expect(completed(readJob(driver.replica.view(0), 'it', true)).message).toBeDefined();
});

test('a job that no retry can open does not count as a dependent', () => {
  const { driver, submit } = start(1, 1);
  const hasDependents = () => completed(readJob(driver.replica.view(0), 'it')).hasDependents;
  submit([{ id: 'it' }, { id: 'after', partition: 'other', dependsOn: ['it'] }]);
  const [message] = driver.pop({ queue: 'q', group: 'g' }).messages;
  driver.ack([{ ...message, partition: message.partitionNumber, status: 'dlq' }], 'g');
  expect(hasDependents()).toBe(true);
  rest(driver);
  expect(hasDependents()).toBe(true);
  // It loses its message.
  driver.plan({ kind: 'purgeQueue', queue: 'q' });
  expect(hasDependents()).toBeUndefined();
});

test('a submit reads each page of its dependencies once', () => {
  const { driver, archive, submit, ids } = start(50, 2);
  const before = archive.reads;
  const items = Array.from({ length: 20 }, (_, i) => ({ id: `after-${i}`, dependsOn: ids }));
  expect(submit(items)).toMatchObject({ kind: 'jobs', refused: [] });
  expect(archive.reads - before).toBeLessThanOrEqual(50);
  expect(completed(readJob(driver.replica.view(0), 'after-19')).job.state).toBe('waiting');
  expect(dump(driver.engine)).toEqual(dump(driver.replica));
});

test('the order of dependencies in few pages does not matter', () => {
  // More pages than stay decoded, and more dependencies than the 1,100 pages that a submit may read.
  const { submit, thousands } = start(16, 125);
  expect(submit(thousands)).toMatchObject({ kind: 'jobs', refused: [] });
});

test('dependencies and repeated ids in over 1,100 pages are refused', () => {
  const { submit, thousands, ids } = start(1101, 1);
  const refusal = { kind: 'refused', code: 'too_large' };
  expect(submit(thousands)).toMatchObject(refusal);
  expect(submit([...ids.slice(1000).map((id) => ({ id })), thousands[0]])).toMatchObject(refusal);
  expect(submit([thousands[0]])).toMatchObject({ kind: 'jobs', refused: [] });
});

test('a call, a failure and a retry read the page of each child once', () => {
  const { driver, archive, submit, ids } = start(50, 1);
  const pop = () => driver.pop({ queue: 'r', group: 'g', partition: 'p' });
  submit([{ id: 'parent', queue: 'r' }]);
  const holder = { id: 'parent', leaseId: pop().lease };
  const children = [...ids, 'bad'].map((id) => ({ id, group: 'g', partition: 'p' }));
  const before = archive.reads;
  driver.plan(callsCommand(driver, holder, children));
  const [message] = driver.pop({ queue: 'q', group: 'g' }).messages;
  driver.ack([{ ...message, partition: message.partitionNumber, status: 'dlq' }], 'g');
  rest(driver);
  const [parent] = pop().messages;
  driver.ack([{ ...parent, partition: parent.partitionNumber, status: 'dlq' }], 'g');
  expect(driver.plan({ kind: 'retryJob', id: 'parent' }).retried).toBe(true);
  rest(driver);
  expect(archive.reads - before).toBeLessThanOrEqual(55);
});

test.each([
  { partitionCount: 1, mode: 'ordered' },
  { partitionCount: 400, mode: 'ordered' },
  { partitionCount: 1, mode: 'pop' },
  { partitionCount: 400, mode: 'pop' },
])(
  'a pop after a seek brings back only some failed jobs at once: %j',
  ({ partitionCount, mode }) => {
    const { driver } = start(100, 4, 'dlq', (i) => ({ partition: `p${i % partitionCount}` }));
    const at = { queue: 'q', group: 'g' };
    driver.plan({ kind: 'seek', ...at, target: { kind: 'instant', atUs: 1 } });
    if (mode === 'pop') driver.plan(setModeCommand(at));
    const sizes = [];
    for (let left = 400; left > 0; left -= sizes.at(-1)) {
      const { messages } = driver.pop({ ...at, batch: 2000, partitions: 0 });
      expect(messages.filter((it) => it.isJob).length).toBeGreaterThan(0);
      sizes.push(messages.length);
      if (mode === 'ordered')
        driver.ack(
          messages.map((it) => ({ ...it, partition: it.partitionNumber })),
          'g',
        );
    }
    expect(Math.max(...sizes)).toBeLessThanOrEqual(256);
  },
);

test('a read pauses after a few pages', () => {
  const { driver, archive, submit, ids, thousands } = start(100, 1);
  submit(thousands);
  const mostInSlice = (read: Read<unknown>): number => {
    let most = 0;
    for (let isDone = false; !isDone;) {
      const before = archive.reads;
      isDone = read.next().done === true;
      most = Math.max(most, archive.reads - before);
    }
    return most;
  };
  const filter = { queue: 'q', state: undefined, limit: 100, before: Number.MAX_SAFE_INTEGER };
  for (const read of [
    readJobsById(driver.engine.view(0), ids, true),
    readDependencies(driver.engine.view(0), 'after-0', undefined),
    readDependencies(driver.engine.view(0), 'after-0', 0),
    readJobPage(driver.engine.view(0), filter),
  ])
    expect.soft(mostInSlice(read)).toBeLessThan(20);
});

test('each step of a deletion of a tenant fits its entry', () => {
  const jobPages = { jobsMax: 8, waitUs: 0 };
  const driver = new EngineDriver({ jobPages, commandBytesMax: 3000 });
  for (let i = 0; i < 200; i += 1) {
    const item = { id: `j${i}`, queue: 'q', partition: 'p', payload: '1', transactionId: `t${i}` };
    driver.plan({ ...jobsCommand([item], driver.mintId(1)), access: { tenant: 't' } });
  }
  let previous;
  do previous = driver.plan({ kind: 'deleteTenant', tenant: 't', previous });
  while (previous.next !== undefined);
  const { rows, side, archive } = driver.engine.state.feature(Jobs);
  expect([previous.queuesDeleted, rows.count, side.count, archive.isEmpty]).toEqual([
    1,
    0,
    0,
    true,
  ]);
});
