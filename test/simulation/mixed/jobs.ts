// Scripts that submit and change jobs, and the properties of their records. The ordinary workers run them.

import {
  decodeJob,
  decodeChange,
  isHeldJob,
  isOpenState,
  jobsCommand,
  lastNumber,
  SIDE,
  splitSideKey,
} from '@queen-ts/engine/testing';
import type { Job } from '@queen-ts/engine/testing';
import { EFFECT } from '@queen-ts/protocol';
import type { CursorPutEffect, Effect, EffectOf } from '@queen-ts/protocol';
import { jobIdIn } from '@queen-ts/protocol/internal';
import { GROUP, submit, TENANT } from './scene.ts';
import type { Scene, Script } from './scene.ts';

/** The jobs of one run. */
export class MixedJobs {
  readonly #scene: Scene;
  /** By id, what was asked for. */
  readonly #sent = new Map<string, { readonly dependsOn: string[]; readonly delayMs: number }>();
  /** The committed records by serial, and the ids of those that were ever completed. */
  readonly #records = new Map<number, Job>();
  readonly #completed = new Set<string>();
  readonly #sweeps = new Set<string>();
  /** By id, the group that must not get a job, also when its record is gone. Undefined stands for all. */
  readonly #cancelled = new Map<string, string | undefined>();
  readonly #places: Scene['jobPlaces'];
  /** By partition and offset, the messages that an ack without a lease has passed. */
  readonly #ackedWithoutLease = new Set<string>();

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#places = scene.jobPlaces;
  }

  /** A job that is still held, although none of its dependencies is open. */
  get stuck(): string | undefined {
    const open = [...this.#records.values()].filter((it) => isOpenState(it.state));
    return open.find(
      (job) =>
        isHeldJob(job) && !open.some(({ id }) => this.#sent.get(job.id)!.dependsOn.includes(id)),
    )?.id;
  }

  *act(): Script {
    const scene = this.#scene;
    const { dice } = scene;
    const recent = [...this.#records.values()].slice(-6).map(({ id }) => id);
    if (recent.length > 0 && dice.chance(0.3))
      return void (yield* submit({ kind: 'changeJob', id: dice.pick(recent), action: 'cancel' }));
    const items = Array.from({ length: dice.between(1, 3) }, () => {
      const { data: payload, ...item } = scene.item(scene.source(), scene.entity());
      const asked = {
        dependsOn: recent.filter(() => dice.chance(0.1)),
        delayMs: dice.pick([0, 0, 0, 300]),
      };
      this.#sent.set(item.id, asked);
      const group = dice.pick([GROUP.work, GROUP.work, GROUP.some, GROUP.ops, '']);
      const [key, transactionId] = ['k', 't'].map((it) => (dice.chance(0.15) ? it : undefined));
      return {
        ...item,
        ...asked,
        payload,
        group,
        key,
        transactionId,
        ttlSeconds: dice.pick([2, 600]),
        keepSeconds: dice.pick([1, 600]),
      };
    });
    const command = jobsCommand(items, scene.mint(items.length));
    yield* submit(
      dice.chance(0.7)
        ? command
        : {
            kind: 'transaction',
            transactionId: scene.mint(),
            acks: [],
            push: undefined,
            riders: [command],
          },
    );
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
    }
  }

  #changed(serial: number, job: Job | undefined, nowUs: number): void {
    if (job !== undefined && job.tenant !== TENANT) return;
    if (job === undefined || job.state === 'erased') this.#scene.deliveredCopies.delete(serial);
    if (job === undefined) return void this.#records.delete(serial);
    const problem = this.#problemOfChange(this.#records.get(serial), job, nowUs);
    if (problem !== undefined) this.#violate(job, problem);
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
    const { dependsOn, delayMs } = this.#sent.get(job.id)!;
    const isFinal =
      old !== undefined && !['waiting', 'running', 'failed', 'removed'].includes(old.state);
    if (isFinal && job.state !== old.state && job.state !== 'erased') return `was ${old.state}`;
    const hasKey = (it: Job): boolean =>
      isOpenState(it.state) && it.queue === job.queue && it.key === job.key;
    if (
      (old === undefined || (isOpenState(job.state) && !isOpenState(old.state))) &&
      job.key &&
      [...this.#records.values()].some(hasKey)
    )
      return 'has the key of an open job';
    if (job.enteredUs > 0 && !old?.enteredUs) {
      if (nowUs < job.submittedUs + delayMs * 1000) return 'starts before its delay is over';
      if (!dependsOn.every((it) => this.#completed.has(it)))
        return 'starts before its dependencies';
      if (dependsOn.length > 0) host.count('jobReleased');
    }
    if (job.state === 'erased' && (job.result ?? job.progress)) return 'keeps its data';
    if (job.state !== 'completed') return undefined;
    host.count('jobCompleted');
    const isBare = job.places.some((it) =>
      this.#ackedWithoutLease.has(`${it.partition} ${it.offset}`),
    );
    if (isBare && (job.group ?? job.result) === undefined) return undefined;
    return `x${Buffer.from(job.result ?? []).toString()}` === job.id
      ? undefined
      : 'lacks the result of its ack';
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
    for (const { serial, state, group: wanted = name, places } of this.#records.values()) {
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
