// One engine behind the real routes, for tests of what the leader does at a later time. No time passes by itself.

import { nextStep } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';
import { deepStrictEqual } from 'node:assert/strict';
import { dump, EngineDriver, restoredFrom } from '@queen-ts/engine/testing';
import { nextCronMs } from '../api/schedules/cron/cron.ts';
import type { EdgeConfig } from '../edge.ts';
import { CALLER_CONFIG, senderOf } from './callers.ts';
import type { Call, Caller } from './callers.ts';
import { engineEdge } from './engine-edge.ts';

/** Starts the node. `at` is its date, and must lie after the start of the driver's clock. */
export function dueWorkNode({
  at = '2030-01-01T00:00:00Z',
  config = CALLER_CONFIG,
  driver = new EngineDriver({}, undefined, nextCronMs),
}: { at?: string; config?: Partial<EdgeConfig>; driver?: EngineDriver } = {}) {
  driver.nowUs = Math.max(driver.nowUs, Date.parse(at) * 1000);
  const { engine } = driver;
  const node = engineEdge(config, driver);
  node.broker.onSubmit = (first, { requestId }) => {
    for (let command: Command = first; ;) {
      const outcome = driver.cycle(() => engine.plan(command, requestId));
      const next = nextStep(command, outcome);
      if (next === undefined) return outcome;
      command = next;
    }
  };
  const send = senderOf({
    ...node.edge,
  });
  const as =
    (caller: Caller) =>
    async (...call: Call): Promise<unknown> => {
      const { status, text } = await send(caller, call);
      const body = JSON.parse(text || '{}') as object;
      return status < 300 ? body : { ...body, http: status };
    };
  return {
    ...node,
    as,
    /** The parsed response; that of an error has its status in `http`. */
    ask: as({}),
    /** Lets `seconds` pass without a leader, and then does all that is due. */
    outage: (seconds: number): void => {
      driver.wait(seconds);
      while (engine.nextDeadlineUs() <= driver.nowUs) driver.cycle(() => engine.planDue());
    },
    /** Lets `seconds` pass, and does everything at its time. */
    pass: (seconds: number): void => {
      const endUs = driver.nowUs + seconds * 1e6;
      while (engine.nextDeadlineUs() <= endUs) {
        driver.nowUs = Math.max(driver.nowUs, engine.nextDeadlineUs());
        driver.cycle(() => engine.planDue());
      }
      driver.nowUs = Math.max(driver.nowUs, endUs);
    },
    /** Takes all messages of a queue. */
    take: async (queue: string, caller: Caller = {}): Promise<unknown[]> => {
      const path = `/pop/queue/${queue}?wait=false&batch=5000&partitions=0&autoAck=true`;
      return ((await as(caller)('GET', path)) as { messages?: unknown[] }).messages ?? [];
    },
    expectRestorable: (): void => {
      deepStrictEqual(dump(restoredFrom(driver)), dump(engine));
    },
  };
}
