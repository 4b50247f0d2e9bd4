// Scripts that read messages: workers of ordered groups, and watchers.

import { needsLeader, readWatched } from '@queen-ts/engine';
import type { WatchedPlace } from '@queen-ts/engine';
import { ackCommand, popCommand } from '@queen-ts/engine/testing';
import type { AckItem, PopFields } from '@queen-ts/engine/testing';
import { isMarked, NO_OPENER, renderEvents } from '@queen-ts/protocol';
import type { Access, Outcome, PopOutcome } from '@queen-ts/protocol';
import { leaseText } from '../facts/ledger.ts';
import { Watches } from '../invariants/entities.ts';
import { GROUP, read, REJECTED, resultOf, submit } from './scene.ts';
import type { Scene, Script } from './scene.ts';

/** The filters of routes, as the edge stores them. */
export const FILTERS = [
  [],
  [{ field: 'data.2', op: '>=', value: 1 }],
  [{ field: 'data.2', op: '=', value: 0 }],
].map((conditions) => JSON.stringify(conditions));

/** Pops for a group, and then completes, fails, rejects or abandons what it got. */
export function* work(scene: Scene): Script {
  const { dice } = scene;
  const group = dice.weighted([
    [GROUP.work, 5],
    [GROUP.some, 2],
    [GROUP.ops, 1],
  ]);
  const fields = {
    queue: scene.queue(),
    group,
    batch: dice.pick([1, 1, 3, 20]),
    partitions: dice.pick([1, 0]),
  };
  const pop = popCommand({ ...fields, leaseSeconds: 1 }, scene.mint());
  const options = scene.host.ledger.liveQueues.find((it) => it.name === fields.queue)?.options;
  const outcome = yield* submit(group === GROUP.some ? { ...pop, where: FILTERS[1]! } : pop);
  if (outcome?.kind !== 'pop') return;
  checkJobs(scene, outcome);
  if (outcome.attempts?.[0]?.expiriesLeft) scene.spared.set(leaseText(outcome.leaseId), options);
  if (dice.chance(0.25)) return;
  if (dice.chance(0.05)) {
    yield* submit({ kind: 'release', leaseId: pop.leaseId }, null);
    return;
  }
  const status = dice.weighted([
    ['completed', 6],
    ['failed', 4],
    ['retry', 0.5],
    ['dlq', 0.5],
  ] as const);
  yield* settle(scene, outcome, status);
}

/** Pushes under a lease without an ack, before and after it settles that lease. */
export function* pushFenced(scene: Scene): Script {
  const fields = { queue: scene.source(), group: GROUP.work, leaseSeconds: 1 };
  const popped = yield* submit(popCommand(fields, scene.mint()));
  if (popped?.kind !== 'pop' || popped.claims.length === 0) return;
  const fenced = { kind: 'transaction', acks: [], requiredLeases: [popped.leaseId] } as const;
  for (const isSettled of [false, true]) {
    if (isSettled) yield* settle(scene, popped, 'completed');
    const item = scene.item(scene.source(), scene.entity());
    scene.fences.set(item.id, leaseText(popped.leaseId));
    const outcome = yield* submit({
      ...fenced,
      transactionId: scene.mint(),
      push: scene.push([item]),
    });
    if (outcome?.kind === 'transaction') scene.host.count('mixedFencePassed');
    if (outcome?.kind === 'rolledBack') scene.host.count('mixedFenceStopped');
  }
}

/** Pops and completes. */
export function* consume(
  scene: Scene,
  fields: PopFields,
  access?: Access,
): Script<Outcome | undefined> {
  const pop = popCommand({ leaseSeconds: 1, partitions: 0, ...fields }, scene.mint());
  const outcome = yield* submit(pop, access);
  if (outcome?.kind !== 'pop') return outcome;
  checkJobs(scene, outcome);
  yield* settle(scene, outcome, 'completed', access);
  return outcome;
}

/** A response has no job that was cancelled before its lease, and marks nothing but jobs. */
function checkJobs(
  { host, leftOut, jobPlaces }: Scene,
  { claims, leaseId, group }: PopOutcome,
): void {
  for (const { partitionNumber, spans, jobs = [] } of claims) {
    const offsets = spans.flatMap((it) =>
      Array.from({ length: it.count }, (_, i) => it.baseOffset + it.first + i),
    );
    for (const offset of offsets) {
      const place = `${partitionNumber} ${offset}`;
      if (leftOut.has(`${leaseId.join()} ${place}`))
        host.violate('a cancelled job never runs', `${group} gets ${place}`);
      if (isMarked(jobs, offset) && !jobPlaces.has(place))
        host.violate('only a job is marked', `${group} gets ${place} as a job`);
    }
  }
}

/** Acks all that a pop has brought, with the results of its jobs. */
export function* settle(
  { host }: Scene,
  { claims, leaseId: lease, group }: PopOutcome,
  status: NonNullable<AckItem['status']>,
  access?: Access,
): Script {
  const error = status === 'dlq' ? REJECTED : 'boom';
  const items = claims.flatMap(({ partitionNumber: partition, spans }) =>
    spans.flatMap(({ baseOffset, first, count }) =>
      host.ledger
        .partition(partition)!
        .messages.slice(baseOffset + first, baseOffset + first + count)
        .map(({ transactionId: id, data }) => ({
          partition,
          id,
          status,
          lease,
          error,
          value: data[0],
        })),
    ),
  );
  const reports = items.map(({ id, value }) =>
    /^(queen-job|dlq):/.test(id) ? { result: resultOf(value) } : null,
  );
  const ack = {
    ...ackCommand(items, { group, hashKey: host.hashKey() }),
    ...(status === 'retry' && { delaysMs: new Float64Array(items.length).fill(200) }),
  };
  if (items.length > 0) yield* submit(reports.some(Boolean) ? { ...ack, reports } : ack, access);
}

/** Follows one partition on any member. Each page resumes from the id of the last event. */
export class Watcher {
  readonly #scene: Scene;
  readonly #check: Watches;
  #place: WatchedPlace;
  #isBusy = false;

  constructor(scene: Scene, queue: string, partition: string) {
    this.#scene = scene;
    this.#check = new Watches(scene.host);
    this.#place = { queue, partition, log: '', offset: 0 };
  }

  get isBehind(): boolean {
    const { queue, partition, log, offset } = this.#place;
    const { values = [], logStart = 0, number } = this.#scene.partition(queue, partition) ?? {};
    return logStart < values.length && !(log.endsWith(`-${number}`) && offset === values.length);
  }

  *readPage(): Script {
    if (this.#isBusy) return;
    this.#isBusy = true;
    let page = yield* this.#read('node');
    if (page?.needsLeader === true) page = yield* this.#read('leader');
    this.#isBusy = false;
    if (page === undefined || page.text === '') return;
    const { host } = this.#scene;
    const problem = this.#check.watched({ partition: this.#place.partition, text: page.text });
    if (problem !== undefined) return host.violate(this.#check.name, problem);
    const [, log, next] = [...page.text.matchAll(/^id: (.*):(\d+)$/gm)].at(-1)!;
    this.#place = { ...this.#place, log: log!, offset: Number(next) };
    if (page.text.includes('"payload"')) host.count('mixedWatchDelivered');
  }

  *#read(from: 'node' | 'leader'): Script<{ text: string; needsLeader: boolean } | undefined> {
    const place = this.#place;
    const bytesMax = this.#scene.dice.pick([1, 4096]);
    const response = yield* read((view) => readWatched(view, place, bytesMax), {
      from,
      open: (page, { payloads, calendar }) => {
        const pieces = [...renderEvents(page, { payloads, calendar, opener: NO_OPENER })].flat();
        const text = pieces.map((it) => Buffer.from(it).toString()).join('');
        return { text, needsLeader: needsLeader(place, page) };
      },
    });
    return response?.result;
  }
}
