// Schedules that fire every second or so, and are defined again and again, as at each deploy. Nobody pops, and the
// queue does not deduplicate, so each message in it is one firing.

import type { ScheduleDetail, ScheduleResult } from '@queen-ts/client';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import { checkSchedules } from '../checkers/schedules.ts';
import type { JudgedSchedule } from '../checkers/schedules.ts';
import { partitionKey } from '../history/records.ts';
import type { NodeContents } from '../history/records.ts';
import { createQueue, insist, whileRunning } from './consuming.ts';
import type { MemberClient } from './member-client.ts';
import type { NamedVerdict, Workload, WorkloadContext } from './workload.ts';

const QUEUE = 'chaos-schedules';
const PARTITION = 'Default';
const PAUSE_MS = 250;
const CATCH_UP_DEADLINE_MS = 60_000;

const SCHEDULES = [
  { name: 'cron', everyMs: 1000, timing: { cron: '* * * * * *', timezone: 'Asia/Kathmandu' } },
  { name: 'interval', everyMs: 1000, timing: { everyMs: 1000 } },
  { name: 'odd-interval', everyMs: 1337, timing: { everyMs: 1337 } },
];

/** A client of schedules. */
export class ScheduleWorkload implements Workload {
  readonly reads = [{ queue: QUEUE, partitions: [PARTITION] }];
  readonly #context: WorkloadContext;
  readonly #firstMs: number[] = [];
  readonly #judged: JudgedSchedule[] = [];

  constructor(context: WorkloadContext) {
    this.#context = context;
  }

  async prepare(): Promise<void> {
    await createQueue(this.#context, QUEUE, { dedupWindowSeconds: 0 });
    const client = this.#context.client();
    for (const { name } of SCHEDULES) {
      const { text } = await insist(name, () => put(client, this.#firstMs.length));
      this.#firstMs.push(Date.parse((JSON.parse(text) as ScheduleResult).nextRuns[0]!));
    }
    client.close();
  }

  run(signal: AbortSignal): Promise<void> {
    return whileRunning(this.#context, signal, async (client, round) => {
      await put(client, round % SCHEDULES.length);
      await pause(PAUSE_MS);
    });
  }

  /** Waits until each schedule has fired after the last fault, and pauses it. */
  async settle(): Promise<void> {
    const client = this.#context.client();
    const endMs = Date.now();
    for (const [i, { name, everyMs }] of SCHEDULES.entries()) {
      const path = `/api/v1/schedules/${name}`;
      const read = async (): Promise<{ readonly lastMs: number; readonly runs: number }> => {
        const { text } = await insist(name, () => client.ask('GET', path));
        const { lastRunAt, runs } = JSON.parse(text) as ScheduleDetail;
        return { lastMs: Date.parse(lastRunAt ?? ''), runs };
      };
      const hasCaughtUp = async (): Promise<true | undefined> =>
        (await read()).lastMs >= endMs || undefined;
      await eventually(`${name} to catch up`, hasCaughtUp, CATCH_UP_DEADLINE_MS);
      await insist(`the pause of ${name}`, () => client.ask('POST', `${path}/pause`));
      const firstMs = this.#firstMs[i]!;
      this.#judged.push({
        name,
        payload: JSON.stringify(name),
        everyMs,
        firstMs,
        ...(await read()),
      });
    }
    client.close();
  }

  judge(contents: readonly NodeContents[]): readonly NamedVerdict[] {
    const nodes = contents.map(({ node, partitions }) => {
      return { node, messages: partitions.get(partitionKey(QUEUE, PARTITION)) ?? [] };
    });
    return [{ checker: 'schedules', ...checkSchedules(this.#judged, nodes) }];
  }
}

/** With `all`, an outage of more than a minute on a slow machine loses no occurrence either. */
function put(client: MemberClient, position: number): ReturnType<MemberClient['ask']> {
  const { name, timing } = SCHEDULES[position]!;
  const body = { queue: QUEUE, partition: PARTITION, payload: name, missed: 'all', ...timing };
  return client.ask('PUT', `/api/v1/schedules/${name}`, { body });
}
