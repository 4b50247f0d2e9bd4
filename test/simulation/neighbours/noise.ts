// The noisy user: full requests in long bursts, often with values at their limits, until the budgets are full. Each
// run leaves out some features and favours two, so that one feature gets a whole budget in some runs.

import { findEntity } from '@queen-ts/engine';
import { setModeCommand } from '@queen-ts/engine/testing';
import type { Access, Command, JobState, Outcome, PopOutcome } from '@queen-ts/protocol';
import { MIXED_PREFIX } from '../facts/ledger.ts';
import type { ResultsKept } from '../invariants/results-kept.ts';
import type { SubmitsRun } from '../invariants/submits-run.ts';
import { configureCommand } from '../mixed/operators.ts';
import { GROUP, read } from '../mixed/scene.ts';
import type { Scene, Script } from '../mixed/scene.ts';
import type { NeighboursProfile } from '../world/profile.ts';
import { REQUEST_MAX } from './scale.ts';
import { User } from './user.ts';
import type { Item } from './user.ts';

/** The first queue is ordered. The second is in pop mode, and only it gets a retention. */
export const NOISY_QUEUES = ['noisy', 'noisy-shared'].map((name) => MIXED_PREFIX + name);
const [ORDERED, SHARED] = NOISY_QUEUES as [string, string];

/** A job whose message was removed may still run from its copy in one of these. */
export const NOISY_READERS = Array.from({ length: 8 }, (_, i) => `${ORDERED}-reader${i}`);

/** Each message of this queue makes a partition. */
const WIDE = `${MIXED_PREFIX}noisy-wide`;

const PARTITIONS = ['a', 'b', 'c', 'd'];

/** The requests of a run, which bound its time. The first burst may take half of them. */
const REQUESTS_MAX = 240;
const BURST_REQUESTS = [1, 3, 10];

const SCHEDULES_MAX = 100;

/** What the JSON around a value's filling takes. */
const WRAPPING_BYTES = 200;

/** A token that may only produce. */
const GRANT = { name: '*', partition: '*', group: '*', key: '*' };
const LAYER = [
  { ...GRANT, kind: 'queue', ops: ['produce'] },
  { ...GRANT, kind: 'timers', ops: ['write'] },
] as const;

type Act = (queue: string) => Script<unknown>;

export class NoisyUser extends User {
  readonly #acts: (readonly [Act, number])[];
  readonly #favourite: Act;
  readonly #mainQueue: string;
  readonly #producer: Access | undefined;
  /** The chance that a request has values at their limit, and that a job has a key, a delay or a dependency. */
  readonly #rates: Record<'large' | 'key' | 'delay' | 'dependency', number>;
  /** The ids of the jobs that were acknowledged, and by queue their keys. */
  readonly #jobs: string[] = [];
  readonly #keys = new Map(NOISY_QUEUES.map((queue) => [queue, [] as string[]]));
  readonly #schedules: string[] = [];
  /** Whether the budget of the state has refused a request. */
  #hasFilledBudget = false;
  readonly #requestsAfterFill: number;
  #requestsLeft = REQUESTS_MAX;
  #nameCount = 0;
  readonly #results: ResultsKept;

  constructor(scene: Scene, submits: SubmitsRun, results: ResultsKept, profile: NeighboursProfile) {
    const { noisyTenant: tenant, hasPools } = profile;
    const { dice } = scene;
    super(scene, submits, tenant, dice.pick([2, 600]));
    this.#results = results;
    const narrowing = { id: 'noisy', layers: [LAYER] };
    this.#producer = dice.chance(0.3) ? { tenant, grants: NOISY_QUEUES, narrowing } : undefined;
    this.#requestsAfterFill = REQUESTS_MAX * dice.pick([0.5, 0.85]);
    this.#mainQueue = dice.pick([ORDERED, ORDERED, SHARED]);
    this.#rates = {
      large: dice.pick([0, 0, 0.2, 1, 1]),
      key: dice.pick([0, 1, 1]),
      delay: dice.pick([0, 0, 0.5]),
      dependency: dice.pick([0, 0, 0.5]),
    };
    const producers: [Act, number][] = [
      [(queue) => this.#submit(queue), 9],
      [(queue) => this.send(scene.push(this.#items(queue)), this.#producer), 1],
      [(queue) => this.setTimers(this.#items(queue), this.#delayUs(), this.#producer), 1],
      [(queue) => this.pushLater(this.#items(queue), this.#delayUs(), this.#producer), 1],
      [() => this.#putValues(), 1],
    ];
    const others: [Act, number][] = [
      [(queue) => this.#work(queue), 4],
      [(queue) => this.#join(queue), 3],
      [(queue) => this.#remove(queue), 5],
      [(queue) => this.#addSchedule(queue), 1],
      [(queue) => this.route(queue, dice.pick(NOISY_READERS), dice.pick(['all', 'now'])), 1],
      [(queue) => this.#replay(queue), 1],
      [() => this.#cancel(), 1],
      [() => this.#addPartitions(), 1],
    ];
    this.#favourite = dice.weighted(producers);
    this.#acts = [
      [this.#favourite, 4],
      [dice.weighted(others), 12],
      ...producers.filter(() => dice.chance(0.4)),
      ...others.filter(() => dice.chance(0.6)),
    ];
    if (hasPools) this.#acts.push([(queue) => this.#usePools(queue), 12]);
  }

  override *send(command: Command, access?: Access): Script<Outcome | undefined> {
    this.#requestsLeft -= 1;
    const outcome = yield* super.send(command, access);
    if (outcome?.kind === 'refused' && outcome.code === 'state_full') {
      this.#hasFilledBudget = true;
      this.scene.host.count('budgetFilled');
    }
    return outcome;
  }

  /** Creates the queues and the group of its workers. */
  *begin(): Script {
    for (const queue of NOISY_QUEUES) {
      const items = PARTITIONS.map((partition) => this.item(queue, partition));
      yield* this.send(this.scene.push(items));
    }
    yield* this.send(setModeCommand({ queue: SHARED, group: GROUP.work }));
  }

  /** Uses its favourite feature until the budget is full. In some runs it stops earlier, and leaves room for the others. */
  *fill(): Script {
    while (!this.#hasFilledBudget && this.#requestsLeft > this.#requestsAfterFill)
      yield* this.#favourite(this.#mainQueue);
  }

  /** One burst. */
  *act(): Script {
    const { dice } = this.scene;
    const [act, queue] = [dice.weighted(this.#acts), this.#queue()];
    for (let left = dice.pick(BURST_REQUESTS); left > 0 && this.#requestsLeft > 0; left -= 1)
      yield* act(queue);
  }

  /** Ends its schedules, and frees the partitions that held jobs may wait for. */
  *end(): Script {
    const commands: Command[] = [
      ...this.#schedules.map((name) => ({ kind: 'schedule', op: 'delete', name }) as const),
      { kind: 'deleteQueue', queue: WIDE },
    ];
    for (const command of commands) while ((yield* this.send(command)) === undefined);
  }

  #queue(): string {
    return this.scene.dice.chance(0.8) ? this.#mainQueue : this.scene.dice.pick(NOISY_QUEUES);
  }

  #name(): string {
    return `n${(this.#nameCount += 1)}`;
  }

  /** Some delays end at the next full second, so that the work of many requests is due at once. */
  #delayUs(): number {
    const { dice, host } = this.scene;
    return dice.pick([1000, 1_000_000 - (host.nowUs() % 1_000_000), 2_000_000]);
  }

  /** The size of a request's values: none to speak of, or the limit. */
  #bytes(limit: number): number {
    return this.scene.dice.chance(this.#rates.large) ? limit - WRAPPING_BYTES : 0;
  }

  /** As many items as a request takes, if each has `bytes` in it and `otherBytes` beside it. */
  #items(queue: string, otherBytes = 0): Item[] {
    const { dice } = this.scene;
    const limit = dice.pick([REQUEST_MAX.kvValueBytes, REQUEST_MAX.payloadBytes]);
    const bytes = otherBytes > 0 ? 0 : this.#bytes(limit);
    const length = Math.min(REQUEST_MAX.items, REQUEST_MAX.bytes / (bytes + otherBytes));
    return Array.from({ length }, () => this.item(queue, dice.pick(PARTITIONS), bytes));
  }

  /** @param repeatRate the chance that the request has the keys of earlier ones. */
  *#submit(queue: string, repeatRate = 0.2): Script {
    const { dice } = this.scene;
    const delayMs = Math.ceil(this.#delayUs() / 1000);
    const dependency = this.#jobs.at(-dice.between(1, 3));
    const keys = this.#keys.get(queue)!;
    const repeatsKeys = keys.length > 0 && dice.chance(repeatRate);
    const items = this.#items(queue).map((item) => ({
      ...item,
      key: repeatsKeys ? dice.pick(keys) : dice.chance(this.#rates.key) ? item.id : undefined,
      delayMs: dice.chance(this.#rates.delay) ? delayMs : 0,
      dependsOn: dependency && dice.chance(this.#rates.dependency) ? [dependency] : [],
    }));
    // A producer whose requests were refused goes on to take the last bytes.
    const length = this.#hasFilledBudget && dice.chance(0.5) ? 1 : items.length;
    const { ids } = yield* this.submitJobs(items.slice(0, length), this.#producer);
    this.#jobs.push(...ids);
    keys.push(...items.flatMap(({ id, key }) => (key && ids.includes(id) ? key : [])));
  }

  #putValues(): Script<unknown> {
    const bytes = this.#bytes(REQUEST_MAX.kvValueBytes);
    const keys = this.#items(ORDERED, bytes + 1).map(({ id }) => id);
    return this.putValues('noisy', keys, bytes, this.scene.dice.pick([1, 600]));
  }

  #addPartitions(): Script<unknown> {
    const items = this.#items(WIDE).map((item) => ({ ...item, partition: item.id }));
    return this.send(this.scene.push(items));
  }

  /** Puts its workers into a pool. Then it adds a pool of absent groups, a key's override or pause, or priorities. */
  *#usePools(queue: string): Script {
    const { dice } = this.scene;
    const groups = [{ queue, group: GROUP.work }];
    const definition = { key: '{key}', groups, perKey: {}, total: {} };
    yield* this.send({ kind: 'setPool', pool: queue, definition });
    const items = this.#items(queue);
    const name = this.#name();
    const pause = { by: undefined, reason: 'x'.repeat(200), durationMs: 2000 };
    const later = items.slice(0, 100).map(({ id }) => ({ queue, group: id }));
    yield* this.send(
      dice.pick<Command>([
        { kind: 'setPool', pool: name, definition: { ...definition, groups: later } },
        { kind: 'setPoolKey', pool: queue, key: name, override: { weight: 2 } },
        { kind: 'pausePoolKey', target: { pool: queue, key: name }, pause },
        this.scene.push(items.map((it) => ({ ...it, priority: dice.between(1, 9) }))),
      ]),
    );
  }

  *#addSchedule(queue: string): Script {
    for (const item of this.#items(queue).slice(0, 10)) {
      if (this.#schedules.length >= SCHEDULES_MAX) return;
      this.#schedules.push(item.id);
      yield* this.schedule(item, 1000);
    }
  }

  /** Pops a full batch, and ends it in one of the ways that a worker has, or not at all. */
  *#work(queue: string): Script {
    const { dice } = this.scene;
    const way = dice.pick(['autoAck', 'ack', 'ack', 'lease', 'abandon'] as const);
    const pop = yield* this.pop({ queue, batch: REQUEST_MAX.popBatch, autoAck: way === 'autoAck' });
    if (pop?.kind !== 'pop' || pop.claims.length === 0) return;
    const result = `"${'x'.repeat(this.#bytes(REQUEST_MAX.resultBytes))}"`;
    if (way === 'lease' && queue === ORDERED) yield* this.#completeEach(pop, result);
    else if (way === 'ack' || way === 'lease') yield* this.complete(pop, result);
  }

  override complete(pop: PopOutcome, result: string | undefined): Script<Outcome | undefined> {
    for (const { job } of this.messagesOf(pop))
      if (job && result) this.#results.sending(this.tenant, job, result);
    return super.complete(pop, result);
  }

  /** Stores each job's result by itself, and then acks the whole lease. */
  *#completeEach(pop: PopOutcome, result: string): Script {
    const { leaseId } = pop;
    for (const { job: id } of result.length > 2 ? this.messagesOf(pop) : []) {
      if (id === undefined) continue;
      this.#results.sending(this.tenant, id, result);
      yield* this.send({ kind: 'changeJob', id, action: 'complete', leaseId, result });
    }
    const leases = [{ leaseId, only: undefined, except: [] }];
    yield* this.send({ kind: 'ackLeases', leases, acceptsLate: true });
  }

  /** A new group pops for the first time. */
  #join(queue: string): Script<unknown> {
    const mode = this.scene.dice.pick(['new', 'new', 'all'] as const);
    const batch = REQUEST_MAX.popBatch;
    return this.pop({ queue, group: this.#name(), subscription: { mode }, batch, autoAck: true });
  }

  /** Moves a group that no job names back to the start, and reads from there. */
  *#replay(queue: string): Script {
    const at = { queue, group: GROUP.ops };
    yield* this.pop({ ...at, batch: REQUEST_MAX.popBatch, autoAck: true });
    const target = { kind: 'instant', atUs: 0 } as const;
    yield* this.send({ kind: 'seek', ...at, partition: undefined, target });
  }

  *#cancel(): Script {
    if (this.#jobs.length === 0) return;
    const id = this.#jobs.at(-this.scene.dice.between(1, Math.min(3, this.#jobs.length)))!;
    const answered = this.submits.removing({ id, state: 'cancelled' });
    if (yield* this.send({ kind: 'changeJob', id, action: 'cancel' })) answered();
  }

  /** Removes a queue's messages in one of the ways that an operator has, and submits work again. */
  *#remove(queue: string): Script {
    const { dice } = this.scene;
    const at = { queue, group: GROUP.work };
    const retention = { retentionEnabled: true, retentionSeconds: 1 };
    const [state, command] = dice.pick<[JobState, Command?]>([
      ['purged', { kind: 'purgeQueue', queue, withDeadLetters: true, isDryRun: false }],
      ['removed', { kind: 'seek', ...at, partition: undefined, target: { kind: 'end' } }],
      ['removed', { kind: 'deleteGroup', ...at, withRegistration: true }],
      ['removed', { kind: 'deleteQueue', queue, isForced: true }],
      queue === SHARED ? ['expired', configureCommand(this.scene, queue, retention)] : ['erased'],
    ]);
    const answered = this.submits.removing({ queue, state });
    const outcome = yield* command ? this.send(command) : this.#erase(queue);
    // A retention goes on removing.
    if (outcome !== undefined && state !== 'expired') answered();
    yield* this.#submit(queue, 1);
    yield* this.#favourite(queue);
  }

  *#erase(queue: string): Script<Outcome | undefined> {
    const partition = this.scene.dice.pick(PARTITIONS);
    const found = yield* read((view) => findEntity(view, partition, { queue, limit: 1 }), {
      access: { tenant: this.tenant },
    });
    const { counts, inTraces = [] } = found?.result?.[0] ?? {};
    return yield* this.send({ kind: 'erase', queue, partition, counts, inLanes: [], inTraces });
  }
}
