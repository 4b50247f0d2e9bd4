// The scripts of two callers whose tokens are narrowed to one entity each. Neither may see or change what the other gets.

import { readTimer, readTimerCount, readTimers } from '@queen-ts/engine';
import { ackCommand } from '@queen-ts/engine/testing';
import type { PopFields } from '@queen-ts/engine/testing';
import { TIMER_STATUS } from '@queen-ts/protocol';
import type { Access, Outcome, TimerOperation } from '@queen-ts/protocol';
import { consume } from './consumers.ts';
import { linkFrom, timerFor } from './producers.ts';
import { GROUP, QUEUES, read, SUBJECTS, submit, TENANT } from './scene.ts';
import type { Scene, Script } from './scene.ts';

const CONFINED = 'a narrowed caller neither sees nor changes what another gets';

/** What a subject's token allows. */
export function accessOf(name: string): Access {
  const grant = { name: '*', partition: name, group: GROUP.web, key: '*' };
  const layer = [
    { ...grant, kind: 'queue', ops: ['produce', 'consume'] },
    { ...grant, kind: 'timers', ops: ['read', 'write'] },
  ] as const;
  return { tenant: TENANT, grants: QUEUES, narrowing: { id: name, layers: [layer] } };
}

/** One caller. */
export class Subject {
  readonly name: string;
  readonly #scene: Scene;
  readonly #access: Access;
  /** By queue and key, how often it has tried to set a timer and was not refused. */
  readonly #timers = new Map<string, number>();

  constructor(scene: Scene, name: string) {
    this.name = name;
    this.#scene = scene;
    this.#access = accessOf(name);
  }

  /** Makes one request of any kind that its token opens. */
  act(): Script {
    const { dice } = this.#scene;
    const isOutside = this.name === 'eve' && dice.chance(0.3);
    const entity = isOutside ? SUBJECTS[0] : this.name;
    return dice.weighted<() => Script>([
      [() => this.#push(entity), 2],
      [() => this.#pop(entity), 3],
      [() => this.#ack(entity), 0.5],
      [() => this.#link(entity), 1],
      [() => this.#writeTimer(entity), 3],
      [() => this.#readTimers(), 1.5],
    ])();
  }

  /** Pops its own partition without any option, and completes what it gets. */
  *consume(queue: string): Script<Outcome | undefined> {
    const fields = { queue, partition: this.name, group: GROUP.web };
    const outcome = yield* consume(this.#scene, fields, this.#access);
    this.#judge(this.name, outcome);
    if (outcome?.kind === 'pop' && outcome.conflation)
      this.#violate('gets a conflated delivery, which only another subject has asked for');
    return outcome;
  }

  *#push(entity: string): Script {
    const scene = this.#scene;
    const items = [this.name, entity].map((it) => scene.item(scene.source(), it));
    this.#judge(entity, yield* submit(scene.push(items), this.#access));
  }

  *#pop(partition: string): Script {
    const scene = this.#scene;
    const { dice } = scene;
    if (this.name !== 'eve') {
      yield* this.consume(scene.queue());
      return;
    }
    const fields: PopFields = {
      queue: scene.queue(),
      partition,
      group: GROUP.web,
      conflation: dice.chance(0.3),
      subscription: dice.pick([
        { mode: 'all' },
        { mode: 'new' },
        { mode: 'from', fromUs: scene.host.nowUs() + 3_600_000_000 },
      ]),
    };
    this.#judge(partition, yield* consume(scene, fields, this.#access));
  }

  /** Acks the newest message without a lease. Only `eve` does, because it skips the older ones. */
  *#ack(entity: string): Script {
    const scene = this.#scene;
    const partition = scene.partition(scene.source(), entity);
    const id = partition?.messages.at(-1)?.transactionId;
    if (this.name !== 'eve' || partition === undefined || id === undefined) return;
    scene.leaselessAcks.add(`${partition.number} ${partition.messages.length - 1}`);
    const options = { group: GROUP.web, hashKey: scene.host.hashKey() };
    const outcome = yield* submit(
      ackCommand([{ partition: partition.number, id }], options),
      this.#access,
    );
    // The id of a removed partition names no entity.
    if (!partition.isRemoved) this.#judge(entity, outcome);
  }

  *#link(entity: string): Script {
    const from = this.#scene.partition(this.#scene.source(), entity);
    if (from === undefined) return;
    const outcome = yield* linkFrom(this.#scene, from, this.name, this.#access);
    if (!from.isRemoved) this.#judge(entity, outcome);
  }

  /** Sets or cancels a timer of its own partition, under a key that `owner` uses. */
  *#writeTimer(owner: string): Script {
    const scene = this.#scene;
    const address = { queue: scene.source(), timerKey: owner };
    const operation: TimerOperation = scene.dice.chance(0.7)
      ? timerFor(scene, { ...address, partition: this.name })
      : { op: 'cancel', ...address, txn: undefined };
    const key = `${address.queue} ${owner}`;
    const tries = operation.op === 'schedule' ? 1 : 0;
    this.#timers.set(key, (this.#timers.get(key) ?? 0) + tries);
    const outcome = yield* submit(
      { kind: 'timers', operations: [operation], idBase: scene.mint(), producerSub: this.name },
      this.#access,
    );
    if (outcome?.kind === 'refused') this.#timers.set(key, this.#timers.get(key)! - tries);
    if (outcome?.kind !== 'timers') return;
    if (outcome.statuses[0] === TIMER_STATUS.rescheduled && this.#timers.get(key) === 1)
      this.#violate(`replaces the timer ${key}, which it has not set`);
    const foreign = outcome.cancelledTxns.find((txn) => !txn.startsWith(this.name));
    if (foreign !== undefined) this.#violate(`cancels the timer of message ${foreign}`);
  }

  *#readTimers(): Script {
    const queue = this.#scene.source();
    const how = { access: this.#access };
    const timerKey = this.#scene.dice.pick(SUBJECTS);
    const one = (yield* read((view) => readTimer(view, { queue, timerKey }), how))?.result;
    const both = yield* read(function* (view) {
      const { timers } = yield* readTimers(view, { queue, prefix: '', after: '', limit: 100 });
      const before = view.state.closedIndex;
      const count = yield* readTimerCount(view, { queue, prefix: '' });
      return { timers, count: before === view.state.closedIndex ? count : timers.length };
    }, how);
    const { timers = [], count = 0 } = both?.result ?? {};
    const foreign = [one, ...timers].find((it) => it !== undefined && it.partition !== this.name);
    if (foreign !== undefined) this.#violate(`reads a timer of ${foreign.partition}`);
    if (count !== timers.length) this.#violate(`counts ${count} timers, and has ${timers.length}`);
  }

  /** A request is denied exactly if it names another entity. Other refusals may come before that check. */
  #judge(entity: string, outcome: Outcome | undefined): void {
    if (outcome === undefined) return;
    const code =
      outcome.kind === 'refused' ? outcome.code : outcome.kind === 'rolledBack' && outcome.reason;
    if (code !== false && code !== 'scope_denied') return;
    this.#scene.host.count(code ? 'mixedGrantDenied' : 'mixedGrantUsed');
    if ((entity === this.name) === (code !== false))
      this.#violate(`is ${code ? '' : 'not '}denied a request about ${entity}`);
  }

  #violate(what: string): void {
    this.#scene.host.violate(CONFINED, `${this.name} ${what}`);
  }
}
