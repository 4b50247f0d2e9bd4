// Children that outlast their time on disk, because their parent needs them, take no room once it no longer does.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineDriver, jobsCommand } from '../../../testing.ts';
import { callsCommand } from '../../../testing/jobs.ts';
import { Jobs } from '../records/state.ts';

const CHILDREN = 50;

const childOf = (id: string) => ({ id, queue: 'c', partition: 'c', group: 'g' });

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
  const call = (id: string, children: object[]) =>
    driver.plan(callsCommand(driver, { id, leaseId: pop(id).lease }, children));
  /** Returns false if the calls are refused. The last child fails, and then its parent does. */
  const runCalls = (id: string): boolean => {
    const children = Array.from({ length: CHILDREN }, (_, i) => childOf(`${id}-${i}`));
    if (call(id, children).kind === 'refused') return false;
    const { messages } = pop('c', 'c');
    settle(messages.slice(0, -1));
    settle(messages.slice(-1), 'dlq');
    settle(pop(id).messages, 'dlq');
    return true;
  };
  return { driver, pop, settle, call, runCalls };
}

test('failed parents leave the reserve to the backlog, however many children have completed', () => {
  const { runCalls } = start(256);
  for (let i = 0; i < 20; i += 1) expect(runCalls(`p${i}`), `p${i}`).toBe(true);
});

test('the children of a parent that is removed from its page go with it', () => {
  const { driver, pop, settle, call } = start();
  call('p0', [{ ...childOf('bad'), ttlSeconds: 2, keepSeconds: 2 }]);
  settle(pop('c', 'c').messages, 'dlq');
  settle(pop('p0').messages, 'dlq');
  driver.wait(600);
  settle([]);
  const jobs = driver.replica.state.feature(Jobs);
  const isArchived = (id: string) => jobs.archive.withId(DEFAULT_TENANT, id) !== undefined;
  expect(['p0', 'bad'].map(isArchived)).toEqual([true, true]);
  driver.plan({ kind: 'removeJobs', queue: 'q', olderThanUs: 0 });
  settle([]);
  expect(jobs.find(DEFAULT_TENANT, 'bad')).toBeUndefined();
});
