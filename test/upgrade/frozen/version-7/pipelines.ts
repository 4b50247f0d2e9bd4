// Open pipelines. The release's SDK runs their first steps, and the current build makes dead letters of them.
// A job's payload is its plan.

import assert from 'node:assert/strict';
import { eventually } from '../../../support/eventually.ts';
import { connect, HOUR_SECONDS } from '../version-5.ts';
import type { Place } from '../version-5.ts';
import { GROUP } from '../version-6/jobs.ts';

/** Results and states are padded to this length, so that they are too large for a job's row. */
const PADDED_LENGTH = 80;

/** A job, whose name is also its partition. */
export interface Plan {
  readonly name: string;
  /** The children of each step. */
  readonly steps?: readonly (readonly Plan[])[];
  readonly key?: string;
  readonly onFailure?: 'continue';
}

/** The pipelines of one queue. */
export interface Pipelines {
  readonly queue: string;
  /** The jobs without a parent, by name. */
  readonly ids: Readonly<Record<string, string>>;
}

const leaves = (...names: string[]): Plan[] => names.map((name) => ({ name }));
const SHARED = { name: 'shared', key: 'shared' };

const PLANS: readonly Plan[] = [
  { name: 'partly', steps: [leaves('done', 'open', 'leased')] },
  { name: 'later', steps: [leaves('early'), leaves('late')] },
  { name: 'ready', steps: [leaves('only')] },
  { name: 'resumed', steps: [leaves('prompt')] },
  { name: 'outer', steps: [[{ name: 'inner', steps: [leaves('left', 'right')] }]] },
  { name: 'owner', steps: [[SHARED]] },
  { name: 'guest', steps: [[SHARED]] },
  { name: 'failed', steps: [leaves('fine', 'broken')] },
  { name: 'tolerant', steps: [leaves('lost', 'dropped', 'rest')], onFailure: 'continue' },
  { name: 'cancelled', steps: [leaves('unneeded')] },
];

/** The steps that the release runs after the first one of each plan. */
const RUN = ['done', 'early', 'later', 'only', 'prompt', 'inner', 'left', 'fine'];

/** The padded form of a result. */
function padded(text: string): string {
  return text.padEnd(PADDED_LENGTH);
}

/** Runs one step of a plan. Its result is `name:old(children's results or ends, of all steps)`. */
function runStep(queue: string, data: Plan, context) {
  const { step, state = '', results, errors, waitFor } = context;
  const ends = results.map((result, i) => errors[i]?.state ?? result);
  const seen = [state, ...ends].join(' ').split(/ +/).join(' ').trim();
  const children = data.steps?.[step]?.map((payload) => {
    return { queue, group: GROUP, partition: payload.name, key: payload.key, payload };
  });
  if (children) return waitFor(children, { state: padded(seen), onFailure: data.onFailure });
  return padded(`${data.name}:old${seen && `(${seen})`}`);
}

/** Fills a queue, in whichever mode its group is. */
export async function populatePipelines(place: Place, queue: string): Promise<Pipelines> {
  await using queen = await connect(place);
  const at = (partition: string) => queen.queue<Plan>(queue).group(GROUP).partition(partition);
  const run = (name: string) =>
    at(name)
      .each()
      .limit(1)
      .consume(({ data }, context) => runStep(queue, data, context));
  const take = (name: string) =>
    eventually(`the job ${name}`, async () => {
      const query = { consumerGroup: GROUP, batch: 1, leaseSeconds: HOUR_SECONDS };
      return (await place.client.popPartition(queue, name, query))?.messages[0];
    });
  const find = async (partition: string) =>
    queen.job((await queen.listJobs({ queue, partition })).rows[0]!.id);

  const ids: Record<string, string> = {};
  for (const plan of PLANS) {
    ids[plan.name] = (await at(plan.name).submit(plan)).id;
    await run(plan.name);
  }
  for (const name of RUN) await run(name);
  await take('leased');
  assert.equal((await take('resumed')).jobStep, 1);
  for (const name of ['broken', 'lost'])
    await place.client.ack([{ ...(await take(name)), status: 'dlq' }], GROUP);
  for (const name of ['dropped', 'cancelled']) assert.ok(await (await find(name)).cancel());
  ids['behind'] = (await at('partly').submit({ name: 'behind' })).id;

  const unneeded = await find('unneeded');
  await eventually('a cancellation', async () => (await unneeded.status()).state === 'cancelled');
  await eventually("the parent's dead letter", async () => {
    const { text } = await place.client.request('GET', `/api/v1/dlq?queue=${queue}`);
    return text.includes(ids['failed']!);
  });
  return { queue, ids };
}
