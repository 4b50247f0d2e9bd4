// The clients of two entities: one writes and erases them, one links their messages, one has the grants of only one
// entity, and two watch them. Each request goes to any member.

import { UuidMinter } from '@queen-ts/base';
import type { NodeBroker } from '@queen-ts/cluster';
import { needsLeader, readLinkSources, readWatched } from '@queen-ts/engine';
import type { WatchedPlace } from '@queen-ts/engine';
import { ackCommand, popCommand, pushCommand } from '@queen-ts/engine/testing';
import type { PushItem } from '@queen-ts/engine/testing';
import {
  DEFAULT_TENANT,
  NO_OPENER,
  PUSH_STATUS,
  renderEvents,
  StoredMessages,
  withLinkedMessages,
} from '@queen-ts/protocol';
import type { Access, Command, Outcome, PushCommand } from '@queen-ts/protocol';
import { LINKED_QUEUE } from '../facts/ledger.ts';
import type { PartitionFacts } from '../facts/ledger.ts';
import { payloadWith } from '../facts/message-value.ts';
import { DENIED, ENTITY_QUEUE as queue, OWN } from '../invariants/entities.ts';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import { ClientPort } from './port.ts';
import type { PortRequest } from './port.ts';

/** The longest pause of a client, as a share of the time with faults. */
const THINK_SHARE = 1 / 200;
const NAMES = [OWN, 'other'];
const GRANT = {
  kind: 'queue',
  name: queue,
  partition: OWN,
  group: OWN,
  key: '*',
  ops: ['produce', 'consume'],
} as const;
const ACCESS: Access = {
  tenant: DEFAULT_TENANT,
  grants: [queue, LINKED_QUEUE],
  narrowing: { id: OWN, layers: [[GRANT, { ...GRANT, name: LINKED_QUEUE, partition: '*' }]] },
};

const PURGE: Command = { kind: 'purgeQueue', queue, withDeadLetters: false, isDryRun: false };

/** An erasure without counts removes nothing. */
const FOUND = { messages: 0, deadLetters: 0, timers: 0, streamKeys: 0, traces: 0 };

/** Different messages share transaction ids, which must not make their links duplicates. */
const idOf = (value: number): string => `t${value % 8}`;

type Done = () => void;

/** All five clients. */
export class EntityClients {
  readonly #cluster: Cluster;
  readonly #values: { nextValue(): number };
  readonly #dice: Dice;
  readonly #ids: UuidMinter;
  readonly #port: ClientPort;
  readonly #places = new Map<string, WatchedPlace>(
    NAMES.map((partition) => [partition, { queue, partition, log: '', offset: 0 }]),
  );
  #hasQueue = false;
  #isOver = false;
  #running = 0;

  constructor(cluster: Cluster, values: { nextValue(): number }) {
    this.#cluster = cluster;
    this.#values = values;
    this.#dice = cluster.world.dice(1920);
    const { time } = cluster.world;
    this.#ids = new UuidMinter(
      { wallUs: () => time.nowUs, monotonicUs: () => time.nowUs },
      this.#dice,
    );
    this.#port = new ClientPort(cluster, this.#dice);
  }

  /** Whether no request is open, and the watchers have reached the end. */
  get isDone(): boolean {
    return this.#running === 0;
  }

  start(): void {
    this.#repeat((done) => this.#write(done));
    this.#repeat((done) => this.#link(done));
    this.#repeat((done) => this.#useGrants(done));
    for (const name of NAMES)
      this.#repeat(
        (done) => this.#watch(name, done),
        () => this.#running > NAMES.length || this.#isBehind(name),
      );
  }

  /** Only the watchers go on. */
  stop(): void {
    this.#isOver = true;
  }

  #repeat(act: (done: Done) => void, goesOn = (): boolean => false): void {
    const { time, profile } = this.#cluster.world;
    const next = (): void => {
      time.after(
        this.#dice.between(1, Math.ceil(profile.safetyUs * THINK_SHARE)),
        'client',
        0,
        () => {
          if (this.#isOver && !goesOn()) this.#running -= 1;
          else if (this.#cluster.isFounded) act(next);
          else next();
        },
      );
    };
    this.#running += 1;
    next();
  }

  #newest(name: string): PartitionFacts | undefined {
    return this.#cluster.observer.ledger.partitionsOf(queue).findLast((it) => it.name === name);
  }

  #isBehind(name: string): boolean {
    const { values = [], logStart = 0, number } = this.#newest(name) ?? {};
    const { log, offset } = this.#places.get(name)!;
    return logStart < values.length && !(log.endsWith(`-${number}`) && offset === values.length);
  }

  #write(done: Done): void {
    const partition = this.#dice.pick(NAMES);
    const make = (broker: NodeBroker): Command => {
      const options = { retentionEnabled: true, retentionSeconds: 1, dedupWindowSeconds: 0 };
      if (!this.#hasQueue)
        return { kind: 'configure', queue, mode: 'merge', options, queueId: this.#ids.mint(1) };
      if (this.#dice.chance(0.6))
        return this.#push(broker, [this.#item(partition), this.#item(partition)]);
      return this.#dice.chance(0.5)
        ? PURGE
        : { kind: 'erase', queue, partition, counts: FOUND, inLanes: [], inTraces: [] };
    };
    this.#submit(make, done, ({ kind }) => (this.#hasQueue ||= kind === 'configure'));
  }

  #useGrants(done: Done): void {
    const partition = this.#newest(this.#dice.pick(NAMES));
    if (partition === undefined) return done();
    const { name, number, values } = partition;
    const group = this.#dice.pick([OWN, ...NAMES]);
    const kind = this.#dice.pick(['push', 'pop', 'ack']);
    const isGranted = name === OWN && group === OWN;
    const make = (broker: NodeBroker): Command => {
      if (kind === 'push')
        return this.#push(broker, [this.#item(OWN), this.#item(isGranted ? OWN : DENIED)]);
      if (kind === 'pop')
        return popCommand({ queue, partition: name, group, autoAck: true }, this.#ids.mint(1));
      return ackCommand([{ partition: number, id: idOf(values.at(-1)!) }], {
        group,
        hashKey: broker.hashKey,
      });
    };
    this.#submit(
      (broker) => ({ ...make(broker), access: ACCESS }),
      done,
      (outcome) => {
        // The id of an erased partition names no entity.
        if (kind !== 'ack' || partition.logStart < values.length)
          this.#tellNarrowed(isGranted, outcome);
      },
    );
  }

  /** Reads the source and then submits its copy, as the receiving node does. */
  #link(done: Done): void {
    const { world, observer } = this.#cluster;
    const partition = this.#newest(this.#dice.pick(NAMES));
    if (partition === undefined) return done();
    const value = this.#dice.pick(partition.values.slice(-3));
    const source = observer.ledger.placeOf(value)!;
    const access = this.#dice.chance(0.3) ? ACCESS : undefined;
    const isGranted = access === undefined || partition.name === OWN;
    const item = { queue: LINKED_QUEUE, partition: isGranted ? OWN : DENIED, id: idOf(value) };
    const links = [
      {
        position: 0,
        from: partition.number,
        offset: source.offset,
        transactionId: item.id,
        group: OWN,
      },
    ];
    const tell = (outcome: Outcome): void => {
      const push = outcome.kind === 'transaction' ? outcome.push : undefined;
      const result = outcome.kind === 'rolledBack' ? outcome.reason : push?.offsets[0];
      if (result !== undefined) observer.suite.tell('linked', { source, result });
      if (push)
        world.count(push.statuses[0] === PUSH_STATUS.QUEUED ? 'linkStored' : 'linkRepeated');
      if (result === 'source_gone') world.count('linkSourceGone');
      else if (access) this.#tellNarrowed(isGranted, outcome);
    };
    let command: Command;
    this.#send({
      submit: async (broker, deadlineUs) => {
        const read = (from: 'node' | 'leader') =>
          broker.read((view) => readLinkSources(view, links), { from, deadlineUs });
        const found = await read('node');
        return found[0] ? found : read('leader');
      },
      answered: ({ broker }, found) => {
        const stored = new StoredMessages(broker!.payloads);
        const messages = found.map(
          (it) => it && { ...it, message: stored.read(it.spans[0]!, it.number) },
        );
        const push = withLinkedMessages({ ...this.#push(broker!, [item]), links }, messages);
        command = { kind: 'transaction', transactionId: this.#ids.mint(1), acks: [], push, access };
      },
      done: (found) => {
        if (found === undefined) return done();
        const submit = (): void => this.#submit(() => command, done, tell);
        // A removal may come between the two.
        if (found[0] && this.#dice.chance(0.2))
          this.#submit(
            () => PURGE,
            submit,
            () => {},
          );
        else submit();
      },
    });
  }

  /** Each page resumes from the id of the last event. */
  #watch(partition: string, done: Done): void {
    const { world, observer } = this.#cluster;
    const place = this.#places.get(partition)!;
    // One watcher is slow, so that removals overtake it.
    if (partition === OWN && !this.#isOver && this.#dice.chance(0.9)) return done();
    const bytesMax = this.#dice.pick([1, 4096]);
    let text = '';
    this.#send({
      submit: async (broker, deadlineUs) => {
        const read = (from: 'node' | 'leader') =>
          broker.read((view) => readWatched(view, place, bytesMax), { from, deadlineUs });
        const page = await read('node');
        return needsLeader(place, page) ? read('leader') : page;
      },
      answered: ({ broker }, page) => {
        const { payloads, calendar } = broker!;
        for (const pieces of renderEvents(page, { payloads, calendar, opener: NO_OPENER }))
          text += pieces.map((it) => Buffer.from(it).toString()).join('');
      },
      done: (page) => {
        if (page === undefined || text === '') return done();
        observer.suite.tell('watched', { partition, text });
        const [, log, next] = [...text.matchAll(/^id: (.*):(\d+)$/gm)].at(-1)!;
        this.#places.set(partition, { ...place, log: log!, offset: Number(next) });
        if (page.isReset) world.count('watchReset');
        if (page.removedFrom < page.from) world.count('watchRemoved');
        if (page.from < page.to) world.count('watchDelivered');
        // At once, so that the next member may not have these events yet.
        this.#watch(partition, done);
      },
    });
  }

  #tellNarrowed(isGranted: boolean, outcome: Outcome): void {
    const code =
      outcome.kind === 'refused'
        ? outcome.code
        : outcome.kind === 'rolledBack'
          ? outcome.reason
          : undefined;
    // A full disk, for example, refuses before the grants are checked.
    if (code !== undefined && code !== 'scope_denied') return;
    this.#cluster.world.count(code ? 'grantDenied' : 'grantUsed');
    this.#cluster.observer.suite.tell('narrowed', isGranted, code !== undefined);
  }

  #item(partition: string): PushItem {
    const value = this.#values.nextValue();
    return { queue, partition, id: idOf(value), data: payloadWith(value, this.#dice.below(64)) };
  }

  #push({ hashKey }: NodeBroker, items: readonly PushItem[]): PushCommand {
    return pushCommand(items, { idBase: this.#ids.mint(items.length), hashKey });
  }

  #submit(
    make: (broker: NodeBroker) => Command,
    done: Done,
    tell: (outcome: Outcome) => unknown,
  ): void {
    this.#send<Outcome>({
      submit: (broker, deadlineUs) => {
        const command = make(broker);
        return command.kind === 'pop'
          ? broker.pop(command, { deadlineUs, wait: false, signal: new AbortController().signal })
          : broker.submit(command, { deadlineUs });
      },
      answered: (_process, outcome) => void tell(outcome),
      done,
    });
  }

  #send<T>(request: Omit<PortRequest<T>, 'nodeId' | 'waitUs'>): void {
    const { nodes, world, leader } = this.#cluster;
    const node = (this.#dice.chance(0.5) && leader) || this.#dice.pick(nodes);
    this.#port.send({
      ...request,
      nodeId: node.id,
      waitUs: world.profile.electionMs * 1000,
    });
  }
}
