// Workers that call children, operators who retry, and the properties of parents. Any worker may complete a parent
// that has woken.

import { cancelCauseOf, isSuspended, jobsCommand, popCommand } from '@queen-ts/engine/testing';
import type { Job } from '@queen-ts/engine/testing';
import type { PopOutcome } from '@queen-ts/protocol';
import { callCommand } from '../flows/call-command.ts';
import { settle } from './consumers.ts';
import { ENTITIES, GROUP, isOpenState, submit } from './scene.ts';
import type { Scene, Script } from './scene.ts';

export const CALLS = 'a call stores its children once, and its parent waits for news of them';

const CHILDREN_MAX = 30;

/** The key of all follow-ups. Such a job may run with the payload of a later submit. */
export const FOLLOWED_KEY = 'f';

type Item = Readonly<Record<'id' | 'queue' | 'partition' | 'group', string>> & {
  readonly payload: unknown;
  readonly dependsOn: readonly string[];
  readonly key?: string;
};

interface Call {
  readonly children: readonly string[];
  /** Another parent's child, which its key has named. */
  readonly shared?: string;
}

/** What the checks of jobs know. */
interface Known {
  readonly records: ReadonlyMap<number, Job>;
  dependenciesOf(id: string): readonly string[];
  noteCancel(id: string): void;
  note(id: string, partition: string, dependsOn: string[]): void;
}

export class MixedCalls {
  readonly #scene: Scene;
  readonly #known: Known;
  /** By the id of a job, the calls that were sent for it, and those that were stored. */
  readonly #sent = new Map<string, Call[]>();
  readonly #stored = new Map<string, Call[]>();
  /** By the serial of a parent, the children that were stored since its last call. */
  readonly #newChildren = new Map<number, string[]>();

  /** The jobs that have ever ended. One may be open again after a retry. */
  readonly #ended = new Set<string>();
  /** The partition of each submit with `followUp`, by its id. A job's key cannot tell these, because a replay may take it away. */
  readonly #followUps = new Map<string, string>();
  /** The children that two parents may wait for. */
  readonly #shared = new Set<string>();
  /** The children that name no partition. */
  readonly #unplaced = new Set<string>();
  #childCount = 0;

  constructor(scene: Scene, known: Known) {
    this.#scene = scene;
    this.#known = known;
  }

  /** A parent that waits for no open child, or an open child of a cancelled parent. */
  get stuck(): string | undefined {
    const { records } = this.#known;
    const open = [...records.values()].filter((it) => isOpenState(it.state));
    return open.find(
      (job) =>
        (records.get(job.parent)?.state === 'cancelled' && !this.#sharerOf(job)) ||
        (isSuspended(job) &&
          !open.some((it) => it.parent === job.serial || this.#sharerOf(it) === job)),
    )?.id;
  }

  /** The second parent that waits for a child. */
  #sharerOf({ id }: Job): Job | undefined {
    if (!this.#shared.has(id)) return undefined;
    return [...this.#known.records.values()].find(
      (it) => isSuspended(it) && this.#stored.get(it.id)?.some(({ shared }) => shared === id),
    );
  }

  /** Whether a job has a history, so that a cancellation goes to its code. */
  hasCalled(id: string): boolean {
    return this.#stored.has(id);
  }

  /** The ids of the submits whose payload a job may have. */
  payloadSources(id: string): string[] {
    const partition = this.#followUps.get(id);
    if (partition === undefined) return [id];
    return [...this.#followUps].flatMap(([other, its]) => (its === partition ? other : []));
  }

  *act(): Script {
    const { dice } = this.#scene;
    const failed = [...this.#known.records.values()].filter(({ state }) => state === 'failed');
    // More would outlast the time that a run has to finish, because ordered parents wait for each other.
    if (this.#childCount > CHILDREN_MAX) return;
    if (failed.length > 0 && dice.chance(0.5)) return yield* this.#retry(dice.pick(failed));
    const parent = this.#item(dice.pick(ENTITIES));
    const followUp = dice.chance(0.15) && { key: FOLLOWED_KEY, followUp: true };
    if (followUp) this.#followUps.set(parent.id, parent.partition);
    yield* submit(jobsCommand([{ ...parent, ...followUp }], this.#scene.mint()));
    const children = yield* this.#call(parent);
    const keyed = children.findLast((it) => it.key !== undefined);
    if (keyed !== undefined) return yield* this.#share(keyed);
    for (const child of children) {
      if (dice.chance(0.2)) yield* this.#call(child);
      else yield* this.#end(child, dice.pick(['completed', 'completed', 'dlq'] as const));
    }
  }

  /** A second parent names a child by its key, and then the first is cancelled. */
  *#share(child: Item): Script {
    const scene = this.#scene;
    const { records } = this.#known;
    const owner = records.get([...records.values()].find(({ id }) => id === child.id)?.parent ?? 0);
    if (owner === undefined) return;
    const second = this.#item(`sharer-${child.id}`);
    yield* submit(jobsCommand([second], scene.mint()));
    this.#shared.add(child.id);
    yield* this.#call(second, child);
    this.#known.noteCancel(owner.id);
    yield* submit({ kind: 'changeJob', id: owner.id, action: 'cancel' });
  }

  #item(partition: string, dependsOn: string[] = []): Item {
    const { data: payload, ...item } = this.#scene.item(this.#scene.source(), partition);
    this.#known.note(item.id, partition, dependsOn);
    return { ...item, partition, payload, dependsOn, group: GROUP.work };
  }

  *#pop({ queue, partition, group }: Item): Script<PopOutcome | undefined> {
    const fields = { queue, partition, group, batch: 50, leaseSeconds: 1 };
    const outcome = yield* submit(popCommand(fields, this.#scene.mint()));
    return outcome?.kind === 'pop' && outcome.claims.length > 0 ? outcome : undefined;
  }

  *#end(item: Item, status: 'completed' | 'dlq'): Script {
    const popped = yield* this.#pop(item);
    if (popped !== undefined) yield* settle(this.#scene, popped, status);
  }

  /** Calls children for the last job that a partition delivers, and returns them. It may repeat its request. */
  *#call(at: Item, shared?: Item): Script<Item[]> {
    const scene = this.#scene;
    const { dice } = scene;
    const { claims, leaseId } = (yield* this.#pop(at)) ?? {};
    const { partitionNumber, jobs } = claims?.[0] ?? {};
    if (jobs === undefined) return [];
    const id = scene.jobPlaces.get(`${partitionNumber} ${jobs.at(-1)! - 1}`)!;
    const partitions = ENTITIES.filter((it) => it !== at.partition || dice.chance(0.1));
    const items: Item[] = [];
    for (let left = shared ? 0 : dice.pick([1, 1, 2, 3]); left > 0; left -= 1) {
      const dependsOn = items.filter(() => dice.chance(0.2)).map((it) => it.id);
      items.push(this.#item(dice.pick(partitions), dependsOn));
    }
    if (shared)
      items.push({ ...this.#item(shared.partition), queue: shared.queue, key: shared.key! });
    // The last child may be shared. It sometimes depends on a sibling.
    else if (this.#childCount % 3 === 0)
      items.push({ ...items.pop()!, key: `s${this.#childCount}-${id}` });
    const sent = { children: items.map((it) => it.id) };
    const found = shared ? [{ children: [], shared: shared.id }] : [];
    this.#sent.set(id, [...found, ...(this.#sent.get(id) ?? []), sent]);
    this.#childCount += items.length;
    const parent = this.#known.records.values().find((it) => it.id === id);
    const holder = { id, leaseId: leaseId!, from: parent?.history?.length ?? 0 };
    for (const it of items) if (!it.key && dice.chance(0.3)) this.#unplaced.add(it.id);
    for (let left = 2; left > 0; left -= 1) {
      const command = jobsCommand(items, scene.mint(4));
      const named = command.items.map((it) =>
        this.#unplaced.has(it.id!)
          ? { ...it, partition: 'Default', isUnplaced: true as const }
          : it,
      );
      const outcome = yield* submit(callCommand({ ...command, items: named }, holder));
      for (const { position, id: child } of outcome?.kind === 'jobs' ? outcome.found : [])
        if (!items[position]!.key && child !== items[position]!.id)
          scene.host.violate(CALLS, `a repeated call of ${id} finds another child, ${child}`);
      if (outcome?.kind === 'jobs' && outcome.written?.status !== 'behind' && !this.hasCalled(id))
        scene.host.violate(CALLS, `job ${id} lacks the call that was acknowledged`);
      if (outcome !== undefined && dice.chance(0.8)) break;
    }
    const stored = [...this.#known.records.values()];
    return items.map((it) => ({
      ...it,
      partition: stored.find((job) => job.id === it.id)?.partition ?? it.partition,
    }));
  }

  *#retry({ id }: Job): Script {
    const dependents = this.#scene.dice.chance(0.5);
    const outcome = yield* submit({ kind: 'retryJob', id, dependents });
    if (outcome?.kind === 'retryJob' && outcome.retried) this.#scene.host.count('jobRetried');
  }

  /** A tenant's deletion removes open records, also of jobs that were submitted while it ran. */
  noteRemoved(job: Job | undefined): void {
    if (job && this.#scene.removals.get(job.queue)) this.#ended.add(job.id);
  }

  /** Sees each change of a record. The children of a call are stored just before their parent changes. */
  problemOfChange(old: Job | undefined, job: Job): string | undefined {
    if (!isOpenState(job.state)) this.#ended.add(job.id);
    if (job.state === 'cancelled' && old?.state !== 'cancelled' && job.error !== undefined) {
      const needed = [...this.#known.records.values()].find(
        (it) =>
          isOpenState(it.state) &&
          this.#sharerOf(it) &&
          (it.id === job.id ||
            (it.enteredUs === 0 && this.#known.dependenciesOf(it.id).includes(job.id))),
      );
      if (needed)
        return `is cancelled with its parent, although another one waits for ${needed.id}`;
    }
    if (old === undefined && job.parent !== 0) {
      this.#newChildren.getOrInsert(job.parent, []).push(job.id);
      if (this.#unplaced.has(job.id) && !this.#isPlacedWell(job)) return `is in ${job.partition}`;
    }
    if (old === undefined || job.history === undefined) return undefined;
    if (job.history.steps > (old.history?.steps ?? 0)) return this.#problemOfCall(old, job);
    const calls = this.#stored.get(job.id) ?? [];
    const children = calls.flatMap((it) => it.shared ?? it.children);
    const isDetached = (id: string): boolean =>
      cancelCauseOf(job) !== undefined &&
      calls.some((it) => it.children.includes(id)) &&
      this.#goesOnForOthers(id);
    const open = children.filter((it) => !this.#ended.has(it) && !isDetached(it));
    if (job.history.openChildren < open.length) return `goes on before its child ${open.join()}`;
    if (!isSuspended(old) || isSuspended(job) || !isOpenState(job.state)) return undefined;
    if (job.history.length === old.history!.length) return 'goes on without news';
    if (job.history.openChildren < old.history!.openChildren) this.#scene.host.count('jobResumed');
    return undefined;
  }

  /** Whether a second parent may have found a child, or a sibling that depends on it. */
  #goesOnForOthers(id: string): boolean {
    const needs = (it: string): boolean => it === id || this.#known.dependenciesOf(it).some(needs);
    return this.#shared.values().some(needs);
  }

  #problemOfCall(old: Job, job: Job): string | undefined {
    if (isSuspended(old)) return 'calls while it is suspended';
    const children = (this.#newChildren.get(job.serial) ?? []).join();
    this.#newChildren.delete(job.serial);
    const sent = this.#sent.get(job.id)?.find((it) => it.children.join() === children);
    if (sent === undefined) return `has the children [${children}], which no call has named`;
    this.#stored.getOrInsert(job.id, []).push(sent);
    if (sent.shared !== undefined) this.#scene.host.count('jobChildShared');
    return undefined;
  }

  /** Parents run in an ordered group. Only a queue whose one group is `ops` can be all in pop mode. */
  #isPlacedWell({ queue, partition, parent }: Job): boolean {
    const scene = this.#scene;
    const groups = scene.host.ledger.groupsOf(scene.liveQueue(queue)?.queue ?? 0);
    return (
      partition === `${this.#known.records.get(parent)!.partition}/children` ||
      (partition === 'Default' && groups.map(({ name }) => name).join() === GROUP.ops)
    );
  }
}
