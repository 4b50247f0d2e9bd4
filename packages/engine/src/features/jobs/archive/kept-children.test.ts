// Children that outlast their time on disk, because their parent needs them, take no room once it no longer does.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineDriver, jobsCommand } from '../../../testing.ts';
import { Jobs } from '../records/state.ts';

const CHILDREN = 50;

/** A backlog of parents has filled the budget. A parent's id is also its partition. */
function start(jobsMax = 16) {
  const jobPages = { jobsMax, waitUs: 1_000_000 };
  const driver = new EngineDriver({ stateBytesMax: 1_000_000, jobPages });
  driver.checksRows = false;
  const commandOf = (length: number, fields: (i: number) => object) =>
    jobsCommand(
      Array.from({ length }, (_, i) => ({ group: 'g', ...fields(i) })),
      driver.mintId(length),
    );
  let count = 0;
  const parent = () => ({ id: `p${count}`, partition: `p${count++}` });
  for (const length of [200, 5]) while (driver.plan(commandOf(length, parent)).kind === 'jobs');
  const pop = (partition: string, queue = 'q') =>
    driver.pop({ queue, group: 'g', partition, batch: CHILDREN });
  const settle = (messages, status = 'completed'): void => {
    driver.ack(
      messages.map((it) => ({ ...it, partition: it.partitionNumber, status })),
      'g',
    );
    for (let i = 0; i < 3; i += 1) {
      driver.wait(2);
      while (driver.engine.nextDeadlineUs() <= driver.nowUs + 10)
        driver.cycle(() => driver.engine.planDue());
    }
  };
  /** Returns false if the step is refused. Its last child fails. A parent with an open child copies no results. */
  const runStep = (id: string, openCount = 0): boolean => {
    const step = { id, leaseId: pop(id).lease };
    const children = commandOf(CHILDREN, (i) => ({
      queue: 'c',
      partition: i < openCount ? id : 'c',
    }));
    if (driver.plan({ ...children, step }).kind === 'refused') return false;
    const { messages } = pop('c', 'c');
    settle(messages.slice(0, -1));
    settle(messages.slice(-1), 'dlq');
    return true;
  };
  return { driver, pop, settle, runStep };
}

test('failed pipelines leave the reserve to the backlog, however many children have completed', () => {
  const { runStep } = start(256);
  for (let i = 0; i < 20; i += 1) expect(runStep(`p${i}`), `p${i}`).toBe(true);
});

test.each(['retried', 'removed'])(
  'failed pipelines that fill the reserve free it once %s',
  (end) => {
    const { driver, pop, settle, runStep } = start();
    let count = 0;
    while (runStep(`p${count}`, 1)) count += 1;
    if (end === 'removed') driver.plan({ kind: 'removeJobs', queue: 'q', olderThanUs: 0 });
    for (let i = 0; end === 'retried' && i < count; i += 1) {
      expect(driver.plan({ kind: 'retryJob', id: `p${i}` }).retried).toBe(true);
      settle([]);
      settle(pop('c', 'c').messages);
      settle(pop(`p${i}`, 'c').messages);
      settle(pop(`p${i}`).messages);
    }
    for (let i = 0; end === 'removed' && i < count; i += 1) settle(pop(`p${i}`, 'c').messages);
    settle([]);
    for (let i = 1; i < count; i += 1) expect(runStep(`p${count + i}`, 1)).toBe(true);
    expect(count).toBeGreaterThan(1);
  },
);

test('the children of a parent that is removed from its page go with it', () => {
  const { driver, pop, settle } = start();
  const children = ['good', 'bad'].map((id) => ({
    id,
    queue: 'c',
    partition: id,
    group: 'g',
    keepSeconds: 2,
  }));
  const step = { id: 'p0', leaseId: pop('p0').lease };
  driver.plan({ ...jobsCommand(children, driver.mintId(2)), step });
  driver.plan({ kind: 'changeJob', id: 'bad', action: 'cancel' });
  settle(pop('good', 'c').messages);
  settle(pop('bad', 'c').messages);
  driver.wait(600);
  settle([]);
  const jobs = driver.replica.state.feature(Jobs);
  const isArchived = (id: string) => jobs.archive.withId(DEFAULT_TENANT, id) !== undefined;
  expect(['p0', 'good'].map(isArchived)).toEqual([true, true]);
  driver.plan({ kind: 'removeJobs', queue: 'q', olderThanUs: 0 });
  settle([]);
  expect(jobs.find(DEFAULT_TENANT, 'good')).toBeUndefined();
});
