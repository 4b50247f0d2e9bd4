// The properties of the mixed workload that the committed effects must have.

import { EFFECT } from '@queen-ts/protocol';
import type {
  AppendEffect,
  CursorPutEffect,
  DeadLetterPutEffect,
  Effect,
  GroupPutEffect,
  LogStartEffect,
  QueuePutEffect,
} from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { leaseText, MIXED_PREFIX, messagesOf } from '../facts/ledger.ts';
import type { MessageFacts, PartitionFacts } from '../facts/ledger.ts';
import { errorOf } from '../invariants/giving-up.ts';
import { MixedJobs } from './jobs.ts';
import { MixedPool } from './pools.ts';
import { RouteModel } from './route-model.ts';
import { GROUP } from './scene.ts';
import type { Scene } from './scene.ts';

const SECOND_US = 1_000_000;

/** Sees every effect before the ledger takes it in, and reports violations to the host. */
export class MixedChecks {
  readonly routes: RouteModel;
  readonly jobs: MixedJobs;
  readonly pool: MixedPool;
  /** The keys of the timers that have not fired yet. */
  readonly timers = new Set<string>();
  readonly #scene: Scene;
  /** The first message with each id. Routes and links keep the id. */
  readonly #originals = new Map<string, MessageFacts>();
  /** By partition and group, the end of what was ever leased, and of what was handed out in pop mode. */
  readonly #leased = new Map<string, number>();
  readonly #handedOut = new Map<string, number>();
  /** The partitions that have stored a conditional append. */
  readonly #conditional = new Set<number>();

  constructor(scene: Scene) {
    this.#scene = scene;
    this.jobs = new MixedJobs(scene);
    this.pool = new MixedPool(scene);
    this.routes = new RouteModel(scene.host);
  }

  effect(effect: Effect, at: { index: number; nowUs: number }, entry: Entry): void {
    const { host } = this.#scene;
    const report = (property: string, problem: string | undefined): void => {
      if (problem !== undefined) host.violate(property, `entry ${at.index} ${problem}`);
    };
    this.#note(effect);
    this.jobs.effect(effect, at.nowUs);
    this.pool.effect(effect, at.nowUs);
    const partition =
      'partition' in effect ? host.ledger.partition(effect.partition as number) : undefined;
    if (partition?.isMixed !== true || partition.isDeleted) return;
    if (effect.kind === EFFECT.APPEND) {
      const messages = messagesOf(effect, entry);
      const isKnown = this.#originals.has(messages[0]!.id);
      report(
        'a conditional append is stored once, where it was expected',
        this.#conditions(effect, messages),
      );
      if (!isKnown) report('a required lease fences', this.#fence(messages[0]!, at.nowUs));
      if (isKnown && this.routes.isReader(partition))
        report(
          'routes copy each retained match once, in order',
          this.routes.copied(partition, messages),
        );
      else if (isKnown) report('a link copies a retained message', this.#links(messages));
      this.routes.appended(partition, effect.baseOffset, messages);
    }
    if (effect.kind === EFFECT.PARTITION_DELETE && this.#conditional.has(effect.partition))
      report(
        'only an operator resets the offset of an entity',
        this.#scene.removals.get(partition.queue) ? undefined : `removes ${partition.name}`,
      );
    if (effect.kind === EFFECT.LOG_START)
      report(
        'retention removes only what is old or completed',
        this.#removal(partition, effect, at.nowUs),
      );
    // A parent fails with its child, also where its group has not got this copy.
    if (effect.kind === EFFECT.DEAD_LETTER_PUT && errorOf(effect, entry).startsWith('its child '))
      this.#leased.set(
        `${effect.partition} ${effect.group}`,
        Math.max(effect.offset + 1, this.#leased.get(`${effect.partition} ${effect.group}`) ?? 0),
      );
    if (effect.kind === EFFECT.DEAD_LETTER_PUT)
      report('a suspect with expiries left survives one', this.#suspect(partition, effect, entry));
    if (effect.kind === EFFECT.CURSOR_PUT)
      report('a group passes only what it was given', this.#skip(partition, effect));
  }

  /** Call it when the ledger has taken in an entry. */
  taken(): void {
    this.jobs.taken();
    const { host } = this.#scene;
    const queues = host.ledger.liveQueues;
    const after = ({ queue, options }: QueuePutEffect): QueuePutEffect[] =>
      queues.filter(
        (it) =>
          it.name === options.deadLetterNoticeQueue ||
          this.routes.readersOf(queue).includes(it.queue),
      );
    for (const start of queues.filter(({ options }) => options.deadLetterNoticeQueue)) {
      const reached = new Set(after(start));
      for (const queue of reached) for (const next of after(queue)) reached.add(next);
      if (reached.has(start))
        host.violate('routes and notices form no cycle', `${start.name} is in one`);
    }
  }

  #note(effect: Effect): void {
    this.routes.take(effect);
    if (effect.kind === 'partitionPauseSet' && effect.pause?.by === 'pauseOnFailure')
      this.#scene.host.count('pausedOnFailure');
    if (effect.kind === EFFECT.CURSOR_DELETE) {
      for (const ends of [this.#leased, this.#handedOut])
        ends.delete(`${effect.partition} ${effect.group}`);
    }
    // A repair settles a message that was never handed out.
    if (effect.kind === EFFECT.HANDOUT_PUT || effect.kind === EFFECT.HANDOUT_SETTLE) {
      const key = `${effect.partition} ${effect.group}`;
      this.#handedOut.set(
        key,
        Math.max(this.#handedOut.get(key) ?? 0, effect.offset + effect.count),
      );
    }
    if (effect.kind !== 'timerPut' && effect.kind !== 'timerDelete') return;
    const key = Buffer.from(effect.key).toString();
    if (effect.kind === 'timerDelete') this.timers.delete(key);
    else if (key.includes(MIXED_PREFIX)) this.timers.add(key);
  }

  #conditions(
    { baseOffset, partition }: AppendEffect,
    messages: readonly MessageFacts[],
  ): string | undefined {
    for (const [i, message] of messages.entries()) {
      if (this.#originals.has(message.id)) continue;
      this.#originals.set(message.id, message);
      if (typeof message.data[4] === 'number' && !isReplay(message))
        this.#conditional.add(partition);
      const expected = message.data[4] ?? baseOffset + i;
      if (expected !== baseOffset + i && !isReplay(message))
        return `stores message ${message.data[0]} at offset ${baseOffset + i}, not ${expected}`;
    }
    return undefined;
  }

  #fence({ transactionId }: MessageFacts, nowUs: number): string | undefined {
    const lease = this.#scene.fences.get(transactionId);
    if (lease === undefined) return undefined;
    const isHeld = this.#scene.host.ledger.everyPartition.some(({ cursors, isRemoved }) => {
      const cursor = isRemoved ? undefined : cursors.get(GROUP.work)?.latest;
      return cursor && leaseText(cursor.leaseId) === lease && cursor.leaseExpiresUs > nowUs;
    });
    return isHeld ? undefined : `stores ${transactionId} after lease ${lease} has ended`;
  }

  #suspect(
    partition: PartitionFacts,
    letter: DeadLetterPutEffect,
    entry: Entry,
  ): string | undefined {
    const { host, spared } = this.#scene;
    const cursor = partition.cursors.get(host.ledger.groupName(letter.group))?.latest;
    const options = cursor && spared.get(leaseText(cursor.leaseId));
    const isSpared = options === host.ledger.optionsOf(partition.number);
    return isSpared && errorOf(letter, entry).includes('expired')
      ? `gives up offset ${letter.offset} of ${partition.name}`
      : undefined;
  }

  #links(messages: readonly MessageFacts[]): string | undefined {
    const retained = this.#scene.host.ledger.everyPartition
      .filter(({ isRemoved }) => !isRemoved)
      .flatMap((it) => it.messages.slice(it.logStart));
    const gone = messages.find(
      ({ id, data }) => !retained.some((it) => it.id === id && it.data[0] === data[0]),
    );
    return gone && `links message ${gone.data[0]}, which is not retained`;
  }

  #removal(
    partition: PartitionFacts,
    { offset: end }: LogStartEffect,
    nowUs: number,
  ): string | undefined {
    const { host, removals } = this.#scene;
    const options = host.ledger.optionsOf(partition.number);
    const [queue] = partition.queue.split('\u0001');
    if ((removals.get(queue!) ?? 0) > 0 || options.kafkaCleanup === true) return undefined;
    for (let offset = partition.logStart; offset < end; offset += 1) {
      const createdUs = partition.createdUs[offset]!;
      const isOlder = (seconds: number): boolean =>
        seconds > 0 && nowUs - createdUs > seconds * SECOND_US;
      if (isOlder(options.maxWaitTimeSeconds)) continue;
      if (options.retentionEnabled && isOlder(options.retentionSeconds)) continue;
      const what = `removes offset ${offset} of ${partition.queue}/${partition.name}`;
      if (!options.retentionEnabled || !isOlder(options.completedRetentionSeconds))
        return `${what} too early`;
      const passed = host.ledger
        .groupsOf(partition.queueNumber)
        .map((it) => this.#hasPassed(it, partition, offset));
      if (passed.includes(false)) return `${what}, which a group has yet to read`;
      if (this.routes.awaits(partition, offset)) return `${what}, which a route has yet to copy`;
      if (!passed.includes(true) && !this.routes.hasRead(partition.messages[offset]!))
        return `${what}, which nobody has completed`;
      host.count('completedRemoved');
    }
    return undefined;
  }

  /** Undefined for a group that is not to get the message. In pop mode, no cursor effect says how far a group is. */
  #hasPassed(
    group: GroupPutEffect,
    partition: PartitionFacts,
    offset: number,
  ): boolean | undefined {
    const cursor = partition.cursors.get(group.name)?.latest;
    const handedOut = this.#handedOut.get(`${partition.number} ${group.group}`);
    if (cursor === undefined && handedOut === undefined)
      return group.registered && group.fromUs <= partition.createdUs[offset]! ? false : undefined;
    const { open } = this.#scene.host.handouts.of(group.group, partition.number);
    return offset < (cursor?.next ?? 0) || (offset < (handedOut ?? 0) && !open.has(offset));
  }

  /** A replay may be meant for another group, and a job may be cancelled. */
  #skip(partition: PartitionFacts, cursor: CursorPutEffect): string | undefined {
    const group = this.#scene.host.ledger.groupName(cursor.group);
    if (group === GROUP.ops || (group === GROUP.web && partition.name === 'eve')) return undefined;
    const key = `${partition.number} ${cursor.group}`;
    const leased = this.#leased.get(key) ?? 0;
    this.#leased.set(key, Math.max(leased, cursor.leaseToExclusive));
    const from = Math.max(leased, partition.logStart);
    const skipped = partition.messages
      .slice(from, cursor.next)
      .find((it, i) => !isReplay(it) && !this.jobs.isCancelled(partition.number, from + i, group));
    return (
      skipped &&
      `moves group ${group} past message ${skipped.data[0]} of ${partition.queue}/${partition.name}`
    );
  }
}

function isReplay({ transactionId }: MessageFacts): boolean {
  return transactionId.startsWith('dlq:');
}
