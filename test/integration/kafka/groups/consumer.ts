// A member of the consumer protocol that talks to an engine's coordinator directly.

import type { KafkaConsumerHeartbeat } from '@queen-ts/protocol';
import type { Coordinator } from './coordinator.ts';

type Fields = Partial<KafkaConsumerHeartbeat>;

/** Subscribes to the topic `t`, with a session of 10 s and a rebalance timeout of 60 s. */
export class Consumer {
  readonly group: Coordinator;
  readonly id: string;
  fields: Fields;
  epoch = 0;
  /** What it reads, and what it was last told to read. */
  owned: NonNullable<Fields['owned']> = [];
  told = this.owned;
  /** What the port keeps for its connection. */
  connection: Pick<Fields, 'fencingToken'> = {};
  /** Undefined after an error, when a client sends all fields. */
  #reported: Fields['owned'];

  constructor(group: Coordinator, id: string, fields: Fields = {}) {
    this.group = group;
    this.id = id;
    this.fields = fields;
  }

  /** What it reads, as `topic/lane`. */
  get partitions(): string[] {
    const queues = [...this.group.view.state.queues.values()].filter((it) => !it.isDeleted);
    return this.owned.flatMap(({ id, lanes }) => {
      const queue = queues.find((it) => it.id.join() === id.join());
      return queue ? lanes.map((lane) => `${queue.name}/${lane}`) : [];
    });
  }

  /** Sends a heartbeat whose response is lost. */
  send(fields: Fields = {}) {
    return this.write(fields)();
  }

  /** Writes a heartbeat to its connection. It arrives when the returned function is called. */
  write(fields: Fields = {}) {
    const all = this.#reported ? {} : { names: ['t'], rebalanceTimeoutMs: 60_000, ...this.fields };
    const owned = this.#reported === this.owned ? undefined : this.owned;
    this.#reported = undefined;
    const { connection } = this;
    const beat: KafkaConsumerHeartbeat = {
      op: 'consumerHeartbeat',
      memberId: this.id,
      instanceId: this.fields.instanceId,
      epoch: this.epoch,
      clientId: 'client',
      clientHost: '/127.0.0.1',
      sessionTimeoutMs: 10_000,
      membersMax: 1000,
      owned,
      ...all,
      ...fields,
    };
    return () => {
      const outcome = this.group.plan({ ...beat, ...connection });
      Object.assign(connection, { fencingToken: outcome.fencingToken });
      return outcome;
    };
  }

  /** Drops its partitions, so that its next heartbeat is a join. */
  reset(): void {
    this.epoch = 0;
    this.owned = this.told = [];
    this.#reported = undefined;
  }

  /** Sends a heartbeat, and does not act on its assignment yet. Returns the error, or a refusal's code. */
  hear(fields: Fields = {}): string {
    const outcome = this.send(fields);
    if (outcome.error !== 'NONE') return outcome.code ?? outcome.error;
    const { generation, assignment = this.told } = outcome;
    this.epoch = generation;
    this.#reported = this.owned;
    // Like Java, it does not acknowledge an assignment again.
    if (JSON.stringify(assignment) !== JSON.stringify(this.told)) this.told = assignment;
    return 'NONE';
  }

  /** Sends a heartbeat, and takes its assignment. */
  beat(fields: Fields = {}): string {
    const error = this.hear(fields);
    this.owned = this.told;
    return error;
  }

  commit(offset: number, generation = this.epoch, lane = 0) {
    return this.group.commit(offset, { memberId: this.id, generation, lane });
  }
}

/** Sends enough heartbeats for a rebalance, and returns the partitions of each member. */
export function settle(...members: Consumer[]): string[][] {
  for (let round = 0; round < 5; round += 1) for (const it of members) it.beat();
  return members.map((it) => it.partitions);
}
