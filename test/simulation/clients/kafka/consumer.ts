// A member of the consumer protocol. It sends heartbeats and commits what it owns. Until it is stopped it also leaves,
// and stalls beyond the rebalance timeout before a commit.

import type { KafkaGroupOperation, KafkaGroupOutcome } from '@queen-ts/protocol/internal';
import { TOPIC } from './connection.ts';
import type { Connection } from './connection.ts';

const REBALANCE_TIMEOUT_MS = 500;

/** By lane, the member that was told in the highest epoch that it owns the lane. */
export type Owners = Map<number, { readonly memberId: string; readonly epoch: number }>;

/** One consumer. Like Java's, it keeps its member id when it joins again. */
export class Consumer {
  readonly #connection: Connection;
  readonly #owners: Owners;
  readonly #name: { readonly memberId: string; readonly instanceId: undefined };
  #epoch = 0;
  #owned: NonNullable<KafkaGroupOutcome['assignment']> = [];
  #phase: 'churn' | 'peace' | 'closed' = 'churn';

  constructor(connection: Connection, owners: Owners, memberId: string) {
    this.#connection = connection;
    this.#owners = owners;
    this.#name = { memberId, instanceId: undefined };
  }

  get lanes(): readonly number[] {
    return this.#owned[0]?.lanes ?? [];
  }

  start(): void {
    if (this.#phase !== 'closed') this.#connection.later(() => this.#work());
  }

  /** Causes no more rebalances. */
  stop(): void {
    this.#phase = 'peace';
  }

  /** Sends nothing any more. */
  close(): void {
    this.#phase = 'closed';
  }

  #work(): void {
    const { dice, cluster } = this.#connection;
    const rare = this.#phase === 'churn' ? 1 : 0;
    dice.weighted<() => unknown>([
      [() => this.#heartbeat(this.#epoch), 10],
      [() => this.#commit(), 10],
      [() => this.#heartbeat(-1), rare],
      [
        () =>
          cluster.world.time.after(2000 * REBALANCE_TIMEOUT_MS, 'client', 0, () => this.#commit()),
        rare,
      ],
    ])();
  }

  #heartbeat(epoch: number): void {
    if (epoch < 0) [this.#epoch, this.#owned] = [0, []];
    const fixed = { clientId: '', clientHost: '', sessionTimeoutMs: 6000, membersMax: 100 };
    const joining = epoch === 0 && { names: [TOPIC], rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS };
    const beat = { ...this.#name, ...fixed, ...joining, epoch, owned: this.#owned };
    this.#submit(
      { op: 'consumerHeartbeat', ...beat },
      ({ generation, assignment = this.#owned }) => {
        // The epoch is 0 after a leave or an error.
        [this.#epoch, this.#owned] = [generation, generation === 0 ? [] : assignment];
        for (const lane of this.lanes) this.#claim(lane);
      },
    );
  }

  #claim(lane: number): void {
    const [{ memberId }, epoch] = [this.#name, this.#epoch];
    const known = this.#owners.get(lane);
    if (known === undefined || known.epoch < epoch) this.#owners.set(lane, { memberId, epoch });
    else if (known.epoch === epoch && known.memberId !== memberId)
      this.#violate(`${known.memberId} and ${memberId} own lane ${lane} in epoch ${epoch}`);
  }

  #commit(): void {
    const lane = this.lanes.at(-1);
    if (lane === undefined) return this.start();
    const { memberId } = this.#owners.get(lane)!;
    const commits = [{ topic: TOPIC, lane, offset: this.#epoch, leaderEpoch: -1, metadata: '' }];
    this.#submit(
      { op: 'commit', ...this.#name, generation: this.#epoch, retentionMs: -1, commits },
      ({ error }) => {
        if (error === 'NONE' && memberId !== this.#name.memberId)
          this.#violate(`${this.#name.memberId} commits lane ${lane}, which ${memberId} owns`);
      },
    );
  }

  #submit(operation: KafkaGroupOperation, take: (outcome: KafkaGroupOutcome) => void): void {
    const command = { kind: 'kafkaGroup', group: 'consumers', ...operation } as const;
    this.#connection.send(
      (broker, deadlineUs) => broker.submit(command, { deadlineUs }),
      (outcome) => {
        if (outcome?.kind === 'kafkaGroup') take(outcome);
        this.start();
      },
    );
  }

  #violate(message: string): void {
    const { world } = this.#connection.cluster;
    // A leader whose clock is far ahead may expire the group, whose epochs then start again.
    if (world.isLogTimeKnown) world.violate('a Kafka partition has one owner', message);
  }
}
