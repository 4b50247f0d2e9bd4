import { DEFAULT_TENANT, taskOptionsOf } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineDriver, setMode } from '../../testing.ts';

test('a key finds the definition that release 0.7.0 has left in the options of the queue', () => {
  const driver = new EngineDriver();
  driver.configure('q', { preset: 'jobs', retryLimit: 2, durableSteps: true });
  setMode(driver, { queue: 'q', group: 'tasks' });
  const grant = {
    kind: 'queue',
    name: 'q',
    partition: '*',
    group: '*',
    key: '*',
    ops: ['consume'],
  };
  const start = (ordered: boolean, retryLimit: number) => {
    const options = taskOptionsOf({ retryLimit, durableSteps: true });
    let outcome;
    driver.cycle(() => {
      outcome = driver.engine.plan({
        kind: 'setTask',
        queue: 'q',
        definition: { ordered, checksResults: false, options },
        by: 'startingWorker',
        queueId: driver.mintId(),
        secret: new Uint8Array(32),
        access: { tenant: DEFAULT_TENANT, narrowing: { layers: [[grant]] } },
      });
    });
    return outcome.code ?? outcome.kind;
  };
  expect([start(true, 2), start(false, 3), start(false, 2)]).toEqual([
    'task_conflict',
    'task_conflict',
    'setTask',
  ]);
});
