// Scripts that submit and change jobs, and the properties of their records. The ordinary workers run them.

import { readJobsById } from '@queen-ts/engine';
import {
  decodeJob,
  decodeChange,
  isSuspended,
  jobsCommand,
  lastNumber,
  readRanges,
  SIDE,
  splitSideKey,
} from '@queen-ts/engine/testing';
import type { Job, JobRun, JobSteps } from '@queen-ts/engine/testing';
import { EFFECT, jobIdIn } from '@queen-ts/protocol';
import type { CursorPutEffect, Effect, EffectOf } from '@queen-ts/protocol';
import { CALLS, FOLLOWED_KEY, MixedCalls } from './calls.ts';
import { DEFAULTS, GROUP, isOpenState, read, resultOf, SUBJECTS, submit, TENANT } from './scene.ts';
import type { Scene, Script } from './scene.ts';
import { accessOf } from './subjects.ts';

/** `subject` is undefined for a submitter without limits. */
interface Asked {
  readonly dependsOn: string[];
  readonly delayMs: number;
  readonly partition: string;
  readonly subject: string | undefined;
}

/** The jobs of one run. */
export class MixedJobs {
  readonly calls: MixedCalls;
  readonly #scene: Scene;
  /** By id, what was asked for. */
  readonly #sent = new Map<string, Asked>();
  /** The committed records by serial, and the ids of those that were ever completed. */
  readonly #records = new Map<number, Job>();
  readonly #completed = new Set<string>();
  /** By id, the time of the entry that has stored a job. */
  readonly #storedUs = new Map<string, number>();
  /** The ids for which a cancellation was sent. */
  readonly #cancelsSent = new Set<string>();
  /** The jobs that were sent to a default partition, all with one transaction id. */
  readonly #sharingId = new Set<string>();
  readonly #sweeps = new Set<string>();
  /** By id, the group that must not get a job, also when its record is gone. Undefined stands for all. */
  readonly #cancelled = new Map<string, string | undefined>();
  readonly #places: Scene['jobPlaces'];
  /** By partition and offset, the messages that an ack without a lease has passed. */
  readonly #ackedWithoutLease = new Set<string>();

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#places = scene.jobPlaces;
    this.calls = new MixedCalls(scene, {
      records: this.#records,
      noteCancel: (id) => this.#cancelsSent.add(id),
      dependenciesOf: (id) => this.#sent.get(id)!.dependsOn,
      note: (id, partition, dependsOn) =>
        this.#sent.set(id, { partition, dependsOn, delayMs: 0, subject: undefined }),
    });
  }

  /** A job that is still held, although none of its dependencies is open. */
  get stuck(): string | undefined {
    const open = [...this.#records.values()].filter((it) => isOpenState(it.state));
    return open.find(
      (job) =>
        isHeldJob(job) &&
        !open.some((it) => this.#sent.get(job.id)!.dependsOn.includes(it.id) || follows(job, it)),
    )?.id;
  }

  *act(): Script {
    const { dice } = this.#scene;
    const recent = [...this.#records.values()].slice(-6);
    if (recent.length === 0) return yield* this.#submit([]);
    yield* dice.weighted<() => Script>([
      [() => this.#submit(recent.map(({ id }) => id)), 7],
      [() => this.#cancel(dice.pick(recent)), 3],
      [() => this.readResults(), 1],
      [() => this.#removeRecords(), 0.5],
    ])();
  }

  /** A forced cancellation ends the leases that held the job before it was sent. */
  *#cancel({ id, group, places, state }: Job): Script {
    const { host, dice } = this.#scene;
    const force = dice.chance(0.5);
    const leases = (): string[] =>
      places.flatMap(({ partition, offset }) => {
        const facts = host.ledger.partition(partition);
        const lease = facts?.cursors.get(group ?? '')?.latest;
        if (!lease || facts!.isRemoved || facts!.isDeleted || offset < facts!.logStart) return [];
        const isHeld =
          offset >= Math.max(lease.next, lease.leaseFrom) && offset < lease.leaseToExclusive;
        return isHeld ? `${lease.leaseId.join()} ${partition}` : [];
      });
    const before = state === 'running' ? leases() : [];
    this.#cancelsSent.add(id);
    const outcome = yield* submit({ kind: 'changeJob', id, action: 'cancel', force });
    if (outcome?.kind !== 'changeJob') return;
    const reachesCode = !force && outcome.cancelling === true && this.calls.hasCalled(id);
    if (
      (outcome.state === 'waiting' && !reachesCode) ||
      (outcome.state === 'cancelled' && !this.#cancelled.has(id))
    )
      host.violate('a cancelled job never runs', `the cancellation of job ${id} is not stored`);
    if (!force || outcome.state !== 'cancelled') return;
    host.count('jobForced');
    if (leases().some((it) => before.includes(it)))
      host.violate('a forced cancellation ends its lease', `job ${id} is still held`);
  }

  *#removeRecords(): Script {
    const scene = this.#scene;
    const state = scene.dice.pick(['', 'completed', 'cancelled', 'failed'] as const) || undefined;
    const olderThanUs = scene.dice.pick([0, 500_000]);
    const outcome = yield* submit({
      kind: 'removeJobs',
      queue: scene.source(),
      state,
      olderThanUs,
    });
    if (outcome?.kind === 'removeJobs' && outcome.removed > 0) scene.host.count('jobsRemoved');
  }

  /** A long result is read from the log of any member. */
  *readResults(): Script {
    const ids = [...this.#records.values()].filter((it) => it.result).map(({ id }) => id);
    if (ids.length === 0) return;
    const found = yield* read((view) => readJobsById(view, ids.slice(-20), false), {
      from: 'node',
    });
    for (const { job } of found?.result?.jobs ?? []) {
      if (job.result === undefined) continue;
      if (!this.#hasOwnResult(job)) this.#violate(job, 'is read with another result');
      if (job.result.length > 64) this.#scene.host.count('jobLongResultRead');
    }
  }

  *#submit(recent: readonly string[]): Script {
    const scene = this.#scene;
    const { dice } = scene;
    const subject = dice.chance(0.3) ? dice.pick(SUBJECTS) : undefined;
    const isDefault = subject === undefined && dice.chance(0.2);
    const items = Array.from({ length: dice.between(1, 3) }, () => {
      const partition = subject ?? (isDefault ? dice.pick(DEFAULTS) : scene.entity());
      const { data: payload, ...item } = scene.item(scene.source(), partition);
      const asked = {
        dependsOn: recent.filter(() => dice.chance(subject ? 0.03 : 0.1)),
        delayMs: dice.pick([0, 0, 0, 300]),
      };
      // A dependency may be hidden from a subject, or be removed before the submit arrives.
      const mayFail = asked.delayMs > 0 && asked.dependsOn.length > 0;
      this.#sent.set(item.id, { ...asked, partition, subject });
      if (isDefault) this.#sharingId.add(item.id);
      const group = dice.pick([GROUP.work, GROUP.work, GROUP.some, GROUP.ops, '']);
      const [key, transactionId] = ['k', 't'].map((it) =>
        dice.chance(subject ? 0.4 : 0.15) ? it : undefined,
      );
      return {
        ...item,
        ...asked,
        missingDependency: mayFail ? 'fail' : undefined,
        payload,
        group,
        key,
        transactionId: isDefault ? 't' : transactionId,
        ttlSeconds: dice.pick([2, 600]),
        keepSeconds: dice.pick([1, 600]),
      };
    });
    const command = jobsCommand(items, scene.mint(items.length));
    const outcome = yield* submit(
      dice.chance(0.7)
        ? command
        : {
            kind: 'transaction',
            transactionId: scene.mint(),
            acks: [],
            push: undefined,
            riders: [command],
          },
      subject === undefined ? undefined : accessOf(subject),
    );
    for (const { position, id } of outcome?.kind === 'jobs' ? outcome.found : []) {
      const [item, first] = [items[position]!, this.#sent.get(id)!];
      // The alias of a transaction id leads to whatever job the key had named before.
      if (item.key === undefined || item.transactionId !== undefined) continue;
      scene.host.count('jobKeyShared');
      if (first.partition !== item.partition && first.subject !== undefined)
        scene.host.violate(
          "a subject's key answers no submit to another partition",
          `${item.id} gets ${id} of ${first.subject}`,
        );
    }
  }

  /** Whether a group must pass a message without getting it. */
  isCancelled(partition: number, offset: number, group: string): boolean {
    const message = this.#scene.host.ledger.partition(partition)?.messages[offset];
    const id = this.#places.get(`${partition} ${offset}`) ?? jobIdIn(message?.transactionId ?? '');
    return (
      id !== undefined && this.#cancelled.has(id) && (this.#cancelled.get(id) ?? group) === group
    );
  }

  effect(effect: Effect, nowUs: number): void {
    if (effect.kind === EFFECT.CURSOR_PUT) {
      this.#leased(effect);
      this.#moved(effect);
    }
    if (effect.kind === 'partitionPauseSet') this.#paused(effect);
    if (effect.kind === 'jobSideSet' && splitSideKey(effect.key)[1] === SIDE.SWEEP)
      this.#sweeps[effect.value === undefined ? 'delete' : 'add'](effect.key.join());
    if (effect.kind === 'jobSet') {
      const serial = lastNumber(effect.key);
      this.#changed(serial, effect.value && decodeJob(serial, effect.value), nowUs);
    } else if (effect.kind === 'jobChange') {
      const { old, job } = decodeChange(effect.bytes, (it) => this.#records.get(it));
      // The jobs of other tenants have no record here.
      if (old ?? job) this.#changed((old ?? job)!.serial, job, nowUs);
    } else if (effect.kind === 'jobRanges')
      readRanges(effect.bytes, (it) => {
        if ('job' in it) this.#changed(it.job.serial, it.job, nowUs);
        else if ('entries' in it) this.#stepped(it, nowUs);
        else this.#ran(it, nowUs);
      });
    else if (effect.kind === 'jobPage')
      this.#scene.host.count(effect.taken.length > 0 ? 'jobArchived' : 'jobPageChanged');
  }

  /** The effect names only the message of a job that starts or completes. */
  #ran({ group, partition, offset, completion }: JobRun, nowUs: number): void {
    const old = [...this.#records.values()].find(({ places }) =>
      places.some((it) => it.partition === partition && it.offset === offset),
    );
    if (old === undefined) return;
    const change: Partial<Job> = completion
      ? { phase: 'finished', state: 'completed', result: completion.result }
      : {
          phase: 'running',
          state: 'running',
          attempts: old.attempts + 1,
          runner: group,
          startedUs: nowUs,
        };
    this.#scene.host.count('jobRun');
    this.#changed(old.serial, { ...old, ...change, updatedUs: nowUs }, nowUs);
  }

  #stepped({ serial, entries, ...counts }: JobSteps, nowUs: number): void {
    const old = this.#records.get(serial);
    if (old === undefined) return;
    const history = {
      ...old.history!,
      ...counts,
      bytes: old.history!.bytes + entries.length,
      tail: Buffer.concat([old.history!.tail, entries]),
    };
    this.#scene.host.count('jobStepsAppended');
    this.#changed(serial, { ...old, history, updatedUs: nowUs }, nowUs);
  }

  #changed(serial: number, job: Job | undefined, nowUs: number): void {
    if (job !== undefined && job.tenant !== TENANT) return;
    if (job === undefined || job.state === 'erased') this.#scene.deliveredCopies.delete(serial);
    if (job === undefined) this.calls.noteRemoved(this.#records.get(serial));
    if (job === undefined) return void this.#records.delete(serial);
    if (!this.#storedUs.has(job.id)) this.#storedUs.set(job.id, nowUs);
    const problem = this.#problemOfChange(this.#records.get(serial), job, nowUs);
    if (problem !== undefined) this.#violate(job, problem);
    const early = this.calls.problemOfChange(this.#records.get(serial), job);
    if (early !== undefined) this.#scene.host.violate(CALLS, `job ${job.id} ${early}`);
    this.#records.set(serial, job);
    if (job.state === 'completed') this.#completed.add(job.id);
    if (job.state === 'cancelled') this.#cancelled.set(job.id, job.group);
    for (const { partition, offset } of job.places)
      this.#places.set(`${partition} ${offset}`, job.id);
  }

  /** After an entry, each open job has a message that its group may still get, unless a sweep is on its way. */
  taken(): void {
    const { ledger } = this.#scene.host;
    for (const job of this.#sweeps.size === 0 ? this.#records.values() : []) {
      if (!isOpenState(job.state) || isHeldJob(job)) continue;
      const isAlive = job.places.some(({ partition, offset }) => {
        const { isRemoved, isDeleted, logStart, cursors } = ledger.partition(partition)!;
        return (
          !isRemoved &&
          !isDeleted &&
          offset >= Math.max(logStart, cursors.get(job.group ?? '')?.latest.next ?? 0)
        );
      });
      if (!isAlive) this.#violate(job, 'is open without a message');
    }
  }

  #problemOfChange(old: Job | undefined, job: Job, nowUs: number): string | undefined {
    const { host } = this.#scene;
    const { dependsOn, delayMs, subject } = this.#sent.get(job.id)!;
    const isFinal =
      old !== undefined && !['waiting', 'running', 'failed', 'removed'].includes(old.state);
    if (isFinal && job.state !== old.state && job.state !== 'erased') return `was ${old.state}`;
    const sharesKeys = (it: Job): boolean =>
      it.partition === job.partition || this.#sent.get(it.id)!.subject === subject;
    const hasKey = (it: Job): boolean =>
      isOpenState(it.state) && it.queue === job.queue && it.key === job.key && sharesKeys(it);
    if (
      (old === undefined || (isOpenState(job.state) && !isOpenState(old.state))) &&
      job.key &&
      !(job.key === FOLLOWED_KEY && isHeldJob(job)) &&
      [...this.#records.values()].some(hasKey)
    )
      return 'has the key of an open job';
    const hasSameId = (it: Job): boolean =>
      isOpenState(it.state) && it.queue === job.queue && this.#sharingId.has(it.id);
    if (old === undefined && hasSameId(job) && [...this.#records.values()].some(hasSameId))
      return 'has the transaction id of an open job in a default partition';
    if (job.enteredUs > 0 && !old?.enteredUs) {
      if (delayMs > 0 && nowUs < this.#storedUs.get(job.id)! + delayMs * 1000)
        return 'starts before its delay is over';
      if (!dependsOn.every((it) => this.#completed.has(it)))
        return 'starts before its dependencies';
      if (dependsOn.length > 0) host.count('jobReleased');
    }
    if (job.state === 'cancelled' && job.parent === 0 && !this.#cancelsSent.has(job.id))
      return 'was cancelled by nobody';
    if (job.state === 'erased' && (job.result ?? job.progress)) return 'keeps its data';
    if (job.state !== 'completed') return undefined;
    host.count('jobCompleted');
    const isBare = job.places.some((it) =>
      this.#ackedWithoutLease.has(`${it.partition} ${it.offset}`),
    );
    if (isBare && (job.group ?? job.result) === undefined) return undefined;
    // A long result is in the log, or was refused for a full quota.
    const isLong = this.#resultsOf(job).some(({ length }) => length > 64);
    const isElsewhere =
      isLong && (job.result === undefined ? job.error !== undefined : job.result[0] === 0);
    return isElsewhere || this.#hasOwnResult(job) ? undefined : 'lacks the result of its ack';
  }

  #resultsOf({ id }: Job): string[] {
    return this.calls.payloadSources(id).map((it) => resultOf(Number(it.slice(1))));
  }

  #hasOwnResult(job: Job): boolean {
    return this.#resultsOf(job).includes(Buffer.from(job.result ?? []).toString());
  }

  #leased({ partition, group, leaseId, leaseFrom, leaseToExclusive }: CursorPutEffect): void {
    const { ledger } = this.#scene.host;
    const name = ledger.groupName(group);
    if (
      this.#places.size === 0 ||
      ledger.partition(partition)?.cursors.get(name)?.latest.leaseId.join() === leaseId.join()
    )
      return;
    const { deliveredCopies } = this.#scene;
    const isLeased = (it: Job['places'][number]): boolean =>
      it.partition === partition && it.offset >= leaseFrom && it.offset < leaseToExclusive;
    for (const job of this.#records.values()) {
      const { serial, state, group: wanted = name, places } = job;
      if (isSuspended(job) && wanted === name && places.some(isLeased))
        this.#scene.host.violate(CALLS, `${name} gets the waiting job ${job.id}`);
      if (isOpenState(state) && wanted === name && places.slice(1).some(isLeased))
        deliveredCopies.set(serial, [...(deliveredCopies.get(serial) ?? []), partition]);
    }
    for (let offset = leaseFrom; offset < leaseToExclusive; offset += 1) {
      if (!this.#places.has(`${partition} ${offset}`) || !this.isCancelled(partition, offset, name))
        continue;
      // The worker checks that its response leaves these out.
      if (offset > leaseFrom && offset < leaseToExclusive - 1)
        this.#scene.leftOut.add(`${leaseId.join()} ${partition} ${offset}`);
      else
        this.#scene.host.violate(
          'a cancelled job never runs',
          `${name} gets offset ${offset} of partition ${partition}`,
        );
    }
  }

  #paused({ partition, group, pause }: EffectOf<'partitionPauseSet'>): void {
    const { host } = this.#scene;
    const offset = Number(/^the message at offset (\d+)/.exec(pause?.reason ?? '')?.[1]);
    if (
      this.#places.has(`${partition} ${offset}`) &&
      this.isCancelled(partition, offset, host.ledger.groupName(group))
    )
      host.violate('a cancelled job pauses nothing', `offset ${offset} of partition ${partition}`);
  }

  /** An ack without a lease has no result. It moves the cursor to just after its message. */
  #moved({ partition, group, next }: CursorPutEffect): void {
    const { host, leaselessAcks } = this.#scene;
    if (
      host.ledger.groupName(group) !== GROUP.web ||
      !leaselessAcks.has(`${partition} ${next - 1}`)
    )
      return;
    const from = host.ledger.partition(partition)!.cursors.get(GROUP.web)?.latest.next ?? 0;
    for (let offset = from; offset < next; offset += 1)
      this.#ackedWithoutLease.add(`${partition} ${offset}`);
  }

  #violate({ id, state, group, places }: Job, problem: string): void {
    this.#scene.host.violate(
      "a job's record follows its message",
      `the ${state} job ${id} of ${group} at ${JSON.stringify(places)} ${problem}`,
    );
  }
}

/** Whether it waits outside its partition. */
function isHeldJob({ state, places }: Job): boolean {
  return state === 'waiting' && places[0]?.partition === 0;
}

function follows(job: Job, other: Job): boolean {
  return job.key === FOLLOWED_KEY && other.key === FOLLOWED_KEY && other.serial < job.serial;
}
