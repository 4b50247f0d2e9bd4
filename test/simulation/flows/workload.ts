// Flows with steps, sleeps, events and children, in both delivery modes and in a pool. Their workers die and repeat
// requests, and operators cancel, retry and erase them.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { findEntity, readHistories, readJobsById } from '@queen-ts/engine';
import {
  ackCommand,
  jobsCommand,
  popCommand,
  setModeCommand,
  settleCommand,
} from '@queen-ts/engine/testing';
import {
  Findings,
  parseEvent,
  parseWrites,
  SEALING,
  stepAt,
  taskOptionsOf,
} from '@queen-ts/protocol';
import type { Command, HistoryWritten, Id128, Outcome } from '@queen-ts/protocol';
import { MIXED_PREFIX } from '../facts/ledger.ts';
import { configureCommand } from '../mixed/operators.ts';
import { ENTITIES, isOpenState, read, Scene, submit as submitAs } from '../mixed/scene.ts';
import type { Host, Script, Workload } from '../mixed/scene.ts';
import { ENDS, Flow, NAMES, UNDOS, WAITS, ZOMBIE } from './checks.ts';
import { booksOf, nextMove, programOf, resultOf, sparedIn } from './program.ts';
import type { Entry, Move, Operation } from './program.ts';

const ACCESS = { tenant: 'flows' };
const GROUP = 'tasks';

/** Of the flows that are submitted, and of the children. */
const QUEUES = ['flows', 'called'].map((name) => MIXED_PREFIX + name);

const OPEN_MAX = 25;

/** What must happen in some run. */
export const FLOW_EVENTS = [
  'flowCompleted',
  'flowSuspended',
  'flowBehind',
  'flowZombieStopped',
  'flowEventRepeated',
  'flowCompensated',
  'flowOutranCancellation',
  'flowChildSpared',
  'flowSparedChildForced',
  'flowOverdue',
  'flowChildReopened',
  'flowErased',
  'flowMoved',
  'flowWithoutRoom',
  'flowNeverFits',
  'flowOtherEpochStopped',
  'flowIdTaken',
  'flowPoolKeyKept',
  'flowUnplacedRefused',
  'flowOrderedInPopMode',
  'flowUndone',
  'flowUnblocked',
] as const;

const submit = (command: Command): Script<Outcome | undefined> => submitAs(command, ACCESS);

/** A job in the hands of a worker. */
interface Delivery {
  readonly flow: Flow;
  readonly step: number;
  readonly partition: number;
  readonly transactionId: string;
  readonly leaseId: Id128;
  readonly receipt: number[] | undefined;
  /** The count of {@link FlowWorkload.#clock} at its response. */
  readonly gotAt: number;
}

export class FlowWorkload implements Workload {
  readonly #scene: Scene;
  readonly #host: Host;
  readonly #flows = new Map<string, Flow>();
  readonly #programs = new Map<string, Operation[]>();
  /** The flows that may be open. */
  readonly #open = new Set<Flow>();
  /** By job, the delivery of a worker that has died. */
  readonly #abandoned = new Map<Flow, Delivery>();
  /** By ordered partition, the offset and the job that were delivered last. */
  readonly #heads = new Map<number, readonly [number, Flow]>();
  /** For each erasure that was sent, which jobs it may reach. */
  readonly #erasures = new Set<(flow: Flow) => boolean>();
  /** By idempotency key, the child that was delivered with it. */
  readonly #keys = new Map<string | undefined, Flow>();
  /** The jobs to which a forced cancellation was sent. */
  readonly #forced: string[] = [];
  #clock = 0;
  #phase: 'new' | 'beginning' | 'begun' = 'new';
  #keepsRecords = true;
  #childrenHaveDeadline = false;
  #hasPool = false;
  #isOrderedTask = false;

  constructor(host: Host) {
    this.#host = host;
    this.#scene = new Scene(host);
  }

  get unfinished(): string | undefined {
    const [flow] = this.#open;
    return flow && `job ${flow.id} is open: ${flow.entries.map(({ kind }) => kind).join()}`;
  }

  *next(): Script {
    const { dice } = this.#scene;
    if (this.#phase === 'new') return yield* this.#begin();
    if (this.#phase === 'beginning') {
      yield* this.#states([]);
      return;
    }
    const recent = [...this.#flows.values()].slice(-12);
    if (recent.length === 0) return yield* this.#submit();
    const flow = dice.pick(recent);
    yield* dice.weighted<() => Script<unknown>>([
      [() => this.#submit(), this.#open.size < OPEN_MAX ? 4 : 0],
      [() => this.#work(dice.pick(QUEUES), true), 24],
      [() => this.#sendEvent(flow), 3],
      [() => this.#cancel(flow), 0.8],
      [() => this.#retry(), 2],
      [() => this.#unblock(), 0.5],
      [() => this.#erase(flow), 0.2],
      [() => this.#takeId(flow), 0.5],
      [() => this.#submitUnplaced(), this.#isOrderedTask ? 0.3 : 0],
      [() => this.#history(flow, dice.pick(['node', 'leader'] as const)), 1],
    ])();
  }

  *finish(): Script {
    yield* this.#unblock();
    for (const queue of QUEUES)
      for (let left = 50; left > 0 && (yield* this.#work(queue));) left -= 1;
    const flows = [...this.#flows.values()];
    const states = yield* this.#states(flows);
    if (states === undefined) return;
    this.#open.clear();
    for (const flow of flows) if (isOpenState(states.get(flow.id)?.state)) this.#open.add(flow);
    if (this.#open.size === 0) for (const flow of flows) yield* this.#history(flow, 'leader');
  }

  *#begin(): Script {
    const { dice } = this.#scene;
    this.#phase = 'beginning';
    this.#keepsRecords = dice.chance(0.7);
    const deadlines = QUEUES.map(() => dice.pick([0, 0, 2]));
    this.#childrenHaveDeadline = deadlines[1]! > 0;
    const commands: Command[] = QUEUES.flatMap((queue, i) => [
      configureCommand(this.#scene, queue, {
        retryLimit: 1000,
        maxExpiries: 1000,
        durableSteps: dice.chance(0.7),
        jobDeadlineSeconds: deadlines[i],
        jobKeepSeconds: Number(!this.#keepsRecords),
        retentionEnabled: true,
        completedRetentionSeconds: 1,
      }),
      ...(dice.chance(0.5)
        ? [setModeCommand({ queue, group: GROUP, options: { backoffMs: [0], maxDeliveries: 0 } })]
        : []),
    ]);
    const groups = QUEUES.map((queue) => ({ queue, group: GROUP }));
    const [perKey, total] = [1, 2].map((concurrency) => ({ concurrency, rate: undefined }));
    this.#hasPool = dice.chance(0.4);
    if (this.#hasPool)
      commands.push({
        kind: 'setPool',
        pool: 'p',
        definition: { key: '{key}', groups, perKey, total },
      });
    for (const command of commands) while ((yield* submit(command)) === undefined);
    // A draw of its own would change the runs of all chosen seeds.
    if (this.#childrenHaveDeadline || (this.#hasPool && this.#keepsRecords))
      yield* this.#define(deadlines[0]!);
    this.#phase = 'begun';
  }

  /** Makes the flows an ordered task. Its group may still be in pop mode, as after a deploy. */
  *#define(jobDeadlineSeconds: number): Script {
    const { dice } = this.#scene;
    const queue = QUEUES[0]!;
    const options = taskOptionsOf({
      retryLimit: 1000,
      backoffMs: [0],
      durableSteps: dice.chance(0.7),
      jobDeadlineSeconds,
      jobKeepSeconds: Number(!this.#keepsRecords),
    });
    const definition = { ordered: true, checksResults: false, options };
    const secrets = { queueId: this.#scene.mint(), secret: new Uint8Array(32) };
    const command = {
      kind: 'setTask',
      queue,
      definition,
      by: 'startingWorker',
      ...secrets,
    } as const;
    let outcome: Outcome | undefined;
    while ((outcome = yield* submit(command)) === undefined);
    this.#isOrderedTask = outcome.kind === 'setTask';
    if (!this.#isOrderedTask || dice.chance(0.3)) return;
    const pop = { queue, group: GROUP, options: { backoffMs: [0], maxDeliveries: 0 } };
    while ((yield* submit(setModeCommand(pop))) === undefined);
  }

  /** A caller that does not know the task names no partition. */
  *#submitUnplaced(): Script {
    const outcome = yield* submit(jobsCommand([{ queue: QUEUES[0] }], this.#scene.mint()));
    if (outcome?.kind !== 'jobs') return;
    if (outcome.refused.length > 0) this.#host.count('flowUnplacedRefused');
    else this.#host.violate(WAITS, 'an ordered task has taken a job without a partition');
  }

  #flowOf(id: string): Flow {
    if (!this.#flows.has(id)) {
      this.#flows.set(id, new Flow(this.#host, id));
      this.#programs.set(id, id.endsWith('undo') ? [] : programOf(this.#scene.dice, id));
    }
    return this.#flows.get(id)!;
  }

  #itemOf(id: string, partition: string | undefined): object {
    this.#open.add(this.#flowOf(id));
    return { id, queue: QUEUES[Number(id.includes('-'))], partition, payload: [0, id] };
  }

  *#submit(): Script {
    const item = this.#itemOf(`f${this.#flows.size}`, this.#scene.entity());
    yield* submit(jobsCommand([item], this.#scene.mint()));
  }

  /** Another task names its job like a flow that can be neither erased nor removed. */
  *#takeId({ id, partition }: Flow): Script {
    if (!this.#keepsRecords || id.includes('-') || !ENTITIES.includes(partition!, 1)) return;
    const item = { id, queue: QUEUES[1], group: GROUP, partition };
    const outcome = yield* submit(jobsCommand([item], this.#scene.mint()));
    if (outcome?.kind !== 'jobs') return;
    if (outcome.refused.length > 0) this.#host.count('flowIdTaken');
    else this.#host.violate(NAMES, `another task has submitted job ${id}`);
  }

  /** Runs one delivery until it ends or waits. Returns false if there was none. */
  *#work(queue: string, mayFail = false): Script<boolean> {
    const { dice } = this.#scene;
    const delivery = yield* this.#pop(queue);
    if (delivery === undefined) return false;
    const { flow, step } = delivery;
    const { suspension } = flow;
    let entries = yield* this.#replay(flow, mayFail);
    if (entries !== undefined) flow.delivered(step, entries, suspension);
    while (entries !== undefined && !(mayFail && dice.chance(0.05))) {
      let move = nextMove(flow.id, this.#programs.get(flow.id)!, entries);
      const isTold = entries.some(({ kind }) => kind === 'cancel' || kind === 'abort');
      // A worker that knows nothing of undos.
      if (mayFail && booksOf(entries).owed > 0 && dice.chance(0.1))
        return yield* this.#ack(delivery, dice.pick(['completed', 'dlq'] as const), true);
      // It never ends by itself, so the run fails unless the broker ends it.
      if (flow.isOrphan && !flow.isRetried && !isTold) move = { entries: [], suspend: true };
      if (move === 'completed' && mayFail && dice.chance(0.1)) yield* this.#cancel(flow);
      if (typeof move === 'string') return yield* this.#ack(delivery, move, isTold);
      if (mayFail && dice.chance(0.03)) yield* this.#writeForOtherSite(delivery, entries.length);
      if (move.entries.length > 0 && dice.chance(0.5)) move = { entries: move.entries };
      let result = yield* this.#write(delivery, entries.length, move);
      if (result === undefined || (mayFail && dice.chance(0.1)))
        result = yield* this.#write(delivery, entries.length, move);
      const hasSpared = move.entries.some(({ cancellable }) => cancellable === false);
      if (hasSpared && mayFail && dice.chance(0.3)) yield* this.#cancel(flow);
      if (result === 'suspended' || result === 'job_not_held') return true;
      if (result === 'state_full') return yield* this.#ack(delivery, 'retry');
      if (result !== 'stored' && result !== 'behind') break;
      entries = yield* this.#replay(flow, mayFail);
    }
    this.#abandoned.set(flow, delivery);
    return true;
  }

  /** A worker that has read the history before a promotion must read it again. */
  *#writeForOtherSite(delivery: Delivery, from: number): Script {
    const move = { entries: [{ kind: 'run', name: ZOMBIE }] };
    if ((yield* this.#write(delivery, from, move, delivery.flow.epoch + 1)) === 'behind')
      this.#host.count('flowOtherEpochStopped');
  }

  /** A read may go to a node that cannot serve it. If each of those cost a lease, the last flows would end too late. */
  *#replay(flow: Flow, mayFail: boolean): Script<Entry[] | undefined> {
    let entries: Entry[] | undefined;
    for (let left = mayFail ? 1 : 8; left > 0 && entries === undefined; left -= 1)
      entries = yield* this.#history(flow, 'leader');
    return entries;
  }

  *#pop(queue: string): Script<Delivery | undefined> {
    const sentAt = this.#clock++;
    const fields = { queue, group: GROUP, batch: 1, leaseSeconds: 1 };
    const outcome = yield* submit(popCommand(fields, this.#scene.mint()));
    if (outcome?.kind !== 'pop' || outcome.claims.length === 0) return undefined;
    const { partitionNumber: partition, spans, handouts: out, steps, jobs } = outcome.claims[0]!;
    const offset = spans[0]!.baseOffset + spans[0]!.first;
    const { name, messages } = this.#host.ledger.partition(partition)!;
    const { transactionId, data, headers } = messages[offset]!;
    const flow = this.#flowOf(data[1] as string);
    flow.partition = name;
    if (transactionId.includes(':moved-')) this.#host.count('flowMoved');
    const receipt = out && [
      partition,
      out.group,
      out.epoch,
      out.turn,
      offset,
      out.attempts[0]!,
      out.generations[0]!,
    ];
    const [step, { leaseId }, gotAt] = [stepAt(steps, offset), outcome, this.#clock++];
    const delivery = { flow, step, partition, transactionId, leaseId, receipt, gotAt };
    if (jobs === undefined) {
      // An erasure that was interrupted has ended the job, and left its message.
      if (![...this.#erasures].some((it) => it(flow)))
        this.#host.violate(ENDS, `job ${flow.id} is delivered as a plain message`);
      yield* this.#ack(delivery, 'completed');
      return;
    }
    if (flow.id.includes('-')) this.#checkKeys(delivery, headers?.['queen-job-key']);
    const former = this.#abandoned.get(flow);
    if (former !== undefined && former.gotAt < sentAt) {
      this.#abandoned.delete(flow);
      const entries = [{ kind: 'run', name: ZOMBIE }];
      if ((yield* this.#write(former, flow.entries.length, { entries })) === 'job_not_held')
        this.#host.count('flowZombieStopped');
    }
    const isOfOrderedTask = this.#isOrderedTask && queue === QUEUES[0];
    if (receipt !== undefined && isOfOrderedTask) this.#host.count('flowOrderedInPopMode');
    if (receipt === undefined || isOfOrderedTask) yield* this.#checkOrder(partition, offset, flow);
    return delivery;
  }

  /** A child has one idempotency key of its own. In pop mode, an unplaced one has its parent's key in the pool. */
  #checkKeys({ flow, receipt }: Delivery, key: string | undefined): void {
    const isNew = !this.#keys.has(key) && !this.#keys.values().some((it) => it === flow);
    if (key === undefined || !(isNew || this.#keys.get(key) === flow))
      this.#host.violate(NAMES, `job ${flow.id} has the idempotency key ${key}`);
    this.#keys.set(key, flow);
    // Without room for a partition, it stays in `Default`.
    if (!this.#hasPool || !receipt || !isUnplaced(flow.id) || flow.partition === 'Default') return;
    const parent = this.#flowOf(flow.id.slice(0, flow.id.lastIndexOf('-')));
    if (flow.partition === parent.partition) this.#host.count('flowPoolKeyKept');
    else
      this.#host.violate(NAMES, `job ${flow.id} has left its parent's key for ${flow.partition}`);
  }

  /** The job before one that is delivered has ended, unless it may have been opened again. */
  *#checkOrder(partition: number, offset: number, flow: Flow): Script {
    const [earlier = offset, before = flow] = this.#heads.get(partition) ?? [];
    if (offset >= earlier) this.#heads.set(partition, [offset, flow]);
    if (offset <= earlier) return;
    const state = (yield* this.#states([before]))?.get(before.id)?.state;
    if (isOpenState(state) && !before.isRetried)
      this.#host.violate(WAITS, `job ${flow.id} has overtaken ${before.id}`);
  }

  /** Returns the status or the code of the result. */
  *#write(
    delivery: Delivery,
    from: number,
    move: Exclude<Move, string>,
    epoch = delivery.flow.epoch,
  ): Script<string | undefined> {
    const { flow, leaseId, receipt, step } = delivery;
    const entries = move.entries.map((it) => {
      if (it.kind !== 'call') return it;
      this.#flowOf(it.job).isRetried ||= flow.entries.some(({ job }) => job === it.job);
      const job = this.#itemOf(it.job, isUnplaced(it.job) ? undefined : it.job);
      return { ...it, job, idempotencyKey: it.job };
    });
    const body = JSON.stringify({
      jobs: [{ ...move, id: flow.id, leaseId: '', from, epoch, entries }],
    });
    const context = { mintIds: (n: number) => this.#scene.mint(n), producerSub: null, ...ACCESS };
    const [{ write: sent, children }] = parseWrites(encodeUtf8(body), context, new Findings());
    const write = { ...sent, ...(receipt ? { receipt: Float64Array.from(receipt) } : { leaseId }) };
    const items = children?.items.map((it) => ({ ...it, sealing: SEALING.WAIVED }));
    const outcome = yield* submit(
      children ? { ...children, items, calls: write } : { kind: 'jobHistories', writes: [write] },
    );
    const result = outcome && resultIn(outcome);
    if (result === 'state_full' && children === undefined)
      this.#host.violate(ENDS, `a full budget refuses a step of job ${flow.id}`);
    if (result === 'state_full') this.#host.count('flowWithoutRoom');
    if (typeof result !== 'object') return result;
    const { status, length } = result;
    if (status !== 'stored') this.#host.count(status === 'behind' ? 'flowBehind' : 'flowSuspended');
    if (status !== 'behind' && length === from + entries.length)
      entries.forEach((it, i) => flow.written.set(from + i, it));
    if (status === 'suspended') flow.suspension = { step, length: from + entries.length };
    return status;
  }

  *#ack(
    delivery: Delivery,
    status: 'completed' | 'dlq' | 'retry',
    isTold = false,
  ): Script<boolean> {
    const { flow, partition, transactionId: id, leaseId: lease, receipt } = delivery;
    const hashKey = this.#host.hashKey();
    const command = receipt
      ? settleCommand([{ receipt, status }], GROUP)
      : ackCommand([{ partition, id, status, lease }], { group: GROUP, hashKey });
    // A worker that has seen the cancellation has undone its work.
    const isDone = status === 'completed' && !isTold;
    flow.hasResult ||= isDone;
    const reports = [isDone ? { result: `"${resultOf(flow.id)}"` } : null];
    yield* submit({
      ...command,
      reports,
      delaysMs: Float64Array.of(status === 'retry' ? 300 : -1),
    });
    yield* this.#states([flow]);
    return true;
  }

  *#sendEvent(flow: Flow): Script {
    const data = this.#clock++;
    const body = encodeUtf8(JSON.stringify({ name: 'e', data, id: String(data) }));
    for (const isRepeat of [false, true].slice(0, this.#scene.dice.between(1, 2))) {
      if ((yield* submit(parseEvent(body, flow.id)))?.kind !== 'jobEvent') continue;
      if (isRepeat) this.#host.count('flowEventRepeated');
      flow.events.add(data);
    }
  }

  *#cancel(flow: Flow): Script {
    const force = this.#scene.dice.chance(0.2);
    flow.isCalledOff = true;
    if (force) this.#forced.push(flow.id);
    const outcome = yield* submit({ kind: 'changeJob', id: flow.id, action: 'cancel', force });
    if (outcome?.kind !== 'changeJob') return;
    if (force && outcome.state === 'cancelled')
      for (const id of sparedIn((yield* this.#history(flow, 'leader')) ?? [])) {
        this.#flowOf(id).isOrphan = true;
        this.#host.count('flowSparedChildForced');
      }
    flow.isCancelled ||= outcome.state === 'cancelled' || outcome.cancelling === true;
    if (isOpenState(outcome.state) && (force || !outcome.cancelling))
      this.#host.violate(ENDS, `the cancellation of job ${flow.id} is not stored`);
  }

  *#unblock(): Script {
    for (const queue of QUEUES) {
      const outcome = yield* submit({ kind: 'unblockJobs', queue });
      if (outcome?.kind === 'unblockJobs' && outcome.blocked > 0) this.#host.count('flowUnblocked');
    }
  }

  *#retry(): Script {
    const failed = [...this.#flows.values()].filter(({ entries }) =>
      entries.slice(-3).some(({ kind }) => kind === 'failure'),
    );
    if (failed.length === 0) return;
    const flow = this.#scene.dice.pick(failed);
    const isFinal = flow.entries.some(({ kind, final }) => kind === 'failure' && final);
    flow.isRetried = true;
    this.#open.add(flow);
    const outcome = yield* submit({ kind: 'retryJob', id: flow.id, dependents: false });
    if (outcome?.kind !== 'retryJob' || !outcome.retried) return;
    const entries = yield* this.#history(flow, 'leader');
    // A retry also wakes a job that is blocked, and only an aborted one is.
    const isExcused = ({ kind }: Entry): boolean => kind === 'cancel' || kind === 'blocked';
    if (isFinal && entries?.some(isExcused) === false && !flow.isErased)
      this.#host.violate(ENDS, `job ${flow.id} is retried after its compensation`);
  }

  /** Erases a child, or all flows of an entity. */
  *#erase({ id }: Flow): Script {
    const isChild = id.includes('-');
    const [queue, partition] = [QUEUES[Number(isChild)]!, isChild ? id : ENTITIES[0]!];
    const found = yield* read((view) => findEntity(view, partition, { queue, limit: 1 }), {
      access: ACCESS,
    });
    const counts = found?.result?.[0]?.counts;
    if (counts === undefined) return;
    const isReached = (flow: Flow): boolean =>
      isChild
        ? flow.id === id || (flow.id.startsWith(`${id}-`) && isUnplaced(flow.id))
        : !flow.id.includes('-');
    // A job that is submitted during the erasure may be erased too.
    this.#erasures.add(isReached);
    const outcome = yield* submit({
      kind: 'erase',
      queue,
      partition,
      counts,
      inLanes: [],
      inTraces: [],
    });
    if (outcome?.kind === 'erase') this.#host.count('flowErased');
  }

  /** Undefined if the response is lost, or the job has no record. */
  *#history(flow: Flow, from: 'node' | 'leader'): Script<Entry[] | undefined> {
    const check = flow.reading(from === 'leader');
    const wasStored = flow.entries.length > 0;
    const wanted = [{ id: flow.id, from: 0 }];
    const page = (yield* read((view) => readHistories(view, wanted), { access: ACCESS, from }))
      ?.result?.[0];
    flow.isErased ||= [...this.#erasures].some((it) => it(flow));
    if (page === undefined) return undefined;
    if ('kind' in page) {
      if (wasStored && from === 'leader' && this.#keepsRecords && !flow.id.includes('-'))
        this.#host.violate(ENDS, `job ${flow.id} has lost its record`);
      return undefined;
    }
    const entries = page.entries.map(({ json, clockMs, dueMs }) => ({
      ...JSON.parse(decodeUtf8(json, 0, json.length)!),
      clockMs,
      dueMs,
    }));
    if (flow.id.includes('-') && entries.some(({ kind }) => kind === 'retry'))
      this.#host.count('flowChildReopened');
    if (entries.some(({ kind, error }) => kind === 'child' && error?.includes('[state_full]')))
      this.#host.count('flowNeverFits');
    flow.epoch = page.epoch;
    this.#checkSpared(entries, flow.entries.length);
    check(entries);
    return entries;
  }

  /** A spared child is not cancelled with its parent, so each such end needs another cause. */
  #checkSpared(entries: readonly Entry[], from: number): void {
    const cancelAt = entries.findIndex(({ kind }) => kind === 'cancel');
    for (let i = Math.max(from, cancelAt); cancelAt >= 0 && i < entries.length; i += 1) {
      const { kind, job, state } = entries[i]!;
      if (kind !== 'child' || !sparedIn(entries.slice(0, i)).includes(job)) continue;
      const child = this.#flowOf(job);
      const isErased = [...this.#erasures].some((it) => it(child));
      if (state === 'completed') this.#host.count('flowChildSpared');
      if (state === 'cancelled' && !child.isCalledOff && !isErased && !this.#childrenHaveDeadline)
        this.#host.violate(ENDS, `the spared job ${job} is cancelled with its parent`);
    }
  }

  /** A worker reads the history before each ack, so all undos of a job that has ended are known. */
  #checkUndos({ id, entries, hasResult }: Flow, state: string | undefined): void {
    const isAborted = entries.some(({ kind }) => kind === 'abort');
    const isForced = this.#forced.some((it) => id === it || id.startsWith(`${it}-`));
    if (state === undefined || state === 'erased' || (isForced && state === 'cancelled')) return;
    const { owed } = booksOf(entries);
    if (state === 'completed' ? isAborted || (owed > 0 && !hasResult) : owed > 0)
      this.#host.violate(UNDOS, `job ${id} has ended as ${state}, and owes ${owed}`);
    if (isAborted) this.#host.count('flowUndone');
  }

  /** Reads records, and checks those that have ended. */
  *#states(flows: readonly Flow[]) {
    const cancelled = new Set(flows.filter(({ isCancelled }) => isCancelled));
    const ids = flows.map(({ id }) => id);
    const found = yield* read((view) => readJobsById(view, ids, false), { access: ACCESS });
    if (found?.result === undefined) return undefined;
    const views = new Map(found.result.jobs.map((it) => [it.job.id, it]));
    for (const flow of flows) {
      const { job, deadlinePassed } = views.get(flow.id) ?? {};
      if (!isOpenState(job?.state)) this.#open.delete(flow);
      const isTold = flow.entries.some(({ kind }) => kind === 'cancel');
      if (job?.state === 'completed' && (cancelled.has(flow) || isTold) && !flow.hasResult)
        this.#host.violate(ENDS, `job ${flow.id} has completed after its compensation`);
      if (job?.state === 'completed' && isTold) this.#host.count('flowOutranCancellation');
      if (job?.state === 'completed') this.#host.count('flowCompleted');
      if (job?.state === 'cancelled' && isTold) this.#host.count('flowCompensated');
      if (deadlinePassed) this.#host.count('flowOverdue');
      if (!isOpenState(job?.state)) this.#checkUndos(flow, job?.state);
    }
    return new Map([...views].map(([id, { job }]) => [id, job]));
  }
}

/** Whether the broker chooses the partition of a child. Each of the others has one of its own name. */
function isUnplaced(id: string): boolean {
  return id.endsWith('a');
}

function resultIn(outcome: Outcome): HistoryWritten | string | undefined {
  if (outcome.kind === 'refused') return outcome.code;
  if (outcome.kind === 'jobs') return outcome.written;
  if (outcome.kind !== 'jobHistories') return undefined;
  const { refused, suspended, behind, lengths, clockMs } = outcome;
  const status = suspended.length > 0 ? 'suspended' : behind.length > 0 ? 'behind' : 'stored';
  return refused[0]?.code ?? { status, length: lengths[0]!, clockMs };
}
