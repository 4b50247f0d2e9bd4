// A member of the consumer protocol. It sends heartbeats and commits what it owns. Until it is stopped it also leaves,
// stalls beyond the rebalance timeout before a commit, and abandons connections whose heartbeats arrive late.
// Every other commit has one of its earlier epochs, like one that crossed a heartbeat.

import type { KafkaGroupOperation, KafkaGroupOutcome } from '@queen-ts/protocol';
import { TOPIC } from './connection.ts';
import type { Connection } from './connection.ts';

const REBALANCE_TIMEOUT_MS = 500;

/** The coordinator's clock may be faster, so a member relies on only half of its rebalance timeout. */
const LEASE_US = 500 * REBALANCE_TIMEOUT_MS;

/** By lane, the member that was told in the highest epoch that it owns the lane. */
export type Owners = Map<
  number,
  {
    readonly memberId: string;
    readonly epoch: number;
    /** The highest epoch in which another member was told so; 0 if none was. */
    readonly formerEpoch: number;
    readonly isReading: () => boolean;
  }
>;

type Take = (outcome: KafkaGroupOutcome | undefined) => void;

/** One consumer. Like Java's, it keeps its member id when it joins again. */
export class Consumer {
  readonly #connection: Connection;
  readonly #owners: Owners;
  readonly #name: { readonly memberId: string; readonly instanceId: undefined };
  #epoch = 0;
  /** The last few, oldest first. */
  #earlierEpochs: readonly number[] = [];
  #commitCount = 0;
  #owned: NonNullable<KafkaGroupOutcome['assignment']> = [];
  /** Until then, no timeout can have removed it. A later leader may move the log's time ahead. */
  #lease = { endUs: 0, term: 0 };
  /** What the port keeps for its current connection. */
  #socket: { fencingToken?: string | undefined } = {};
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
      [() => this.#abandon(dice.pick([[this.#epoch], [-1], [this.#epoch, -1, 0]])), rare],
      [
        () =>
          cluster.world.time.after(2000 * REBALANCE_TIMEOUT_MS, 'client', 0, () => this.#commit()),
        rare,
      ],
    ])();
  }

  /** Writes a heartbeat to the current connection. It travels on when the returned function is called. */
  #write(epoch: number): (take: Take) => void {
    if (epoch < 0) [this.#epoch, this.#owned] = [0, []];
    const fixed = { clientId: '', clientHost: '', sessionTimeoutMs: 6000, membersMax: 100 };
    const joining = epoch === 0 && { names: [TOPIC], rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS };
    const beat = { ...this.#name, ...fixed, ...joining, epoch, owned: this.#owned };
    const socket = this.#socket;
    return (take) =>
      this.#submit({ op: 'consumerHeartbeat', ...beat, ...socket }, (outcome) => {
        socket.fencingToken = outcome?.fencingToken;
        take(outcome);
      });
  }

  #heartbeat(epoch: number): void {
    const { nowUs, newestTerm } = this.#connection.cluster.observer;
    this.#write(epoch)((outcome) => {
      this.start();
      if (outcome === undefined || outcome.error === 'COORDINATOR_LOAD_IN_PROGRESS') return;
      const { generation, assignment = this.#owned } = outcome;
      const reported = this.lanes.join();
      if (this.#epoch > 0 && generation !== this.#epoch)
        this.#earlierEpochs = [...this.#earlierEpochs.slice(-3), this.#epoch];
      // The epoch is 0 after a leave or an error.
      [this.#epoch, this.#owned] = [generation, generation === 0 ? [] : assignment];
      // In these cases the coordinator waits for nothing, so no rebalance timeout is running.
      if (epoch === 0 || reported === this.lanes.join())
        this.#lease = { endUs: nowUs + LEASE_US, term: newestTerm };
      for (const lane of this.lanes) this.#claim(lane);
    });
  }

  /** Goes on with a new connection, while heartbeats with these epochs are delayed on the old one. */
  #abandon(epochs: readonly number[]): void {
    const { dice, cluster } = this.#connection;
    const late = epochs.map((epoch) => this.#write(epoch));
    const deliver = (): void => {
      if (this.#phase !== 'closed') late.shift()?.(deliver);
    };
    cluster.world.time.after(dice.between(1, 2000 * REBALANCE_TIMEOUT_MS), 'client', 0, deliver);
    this.#socket = {};
    this.start();
  }

  #claim(lane: number): void {
    const [{ memberId }, epoch] = [this.#name, this.#epoch];
    const { observer } = this.#connection.cluster;
    const isReading = (): boolean =>
      this.lanes.includes(lane) &&
      observer.nowUs < this.#lease.endUs &&
      observer.newestTerm === this.#lease.term;
    const known = this.#owners.get(lane);
    if (known === undefined || known.epoch < epoch)
      this.#owners.set(lane, { memberId, epoch, formerEpoch: this.#otherEpoch(lane), isReading });
    if (known === undefined || known.memberId === memberId) return;
    if (known.epoch === epoch)
      this.#violate(`${known.memberId} and ${memberId} own lane ${lane} in epoch ${epoch}`);
    else if (known.isReading() && isReading())
      this.#violate(`${memberId} gets lane ${lane} while ${known.memberId} still reads it`);
  }

  /** The highest epoch in which another member is known to have owned the lane. */
  #otherEpoch(lane: number): number {
    const known = this.#owners.get(lane);
    return (known?.memberId === this.#name.memberId ? known.formerEpoch : known?.epoch) ?? 0;
  }

  #commit(): void {
    const lane = this.lanes.at(-1);
    if (lane === undefined) return this.start();
    const { memberId } = this.#owners.get(lane)!;
    const earlier = this.#earlierEpochs.filter((it) => it < this.#epoch);
    const turn = (this.#commitCount += 1);
    const generation =
      (turn % 2 === 0 ? earlier[(turn / 2) % earlier.length] : undefined) ?? this.#epoch;
    const hasMoved = generation < Math.min(this.#epoch, this.#otherEpoch(lane));
    const commits = [{ topic: TOPIC, lane, offset: this.#epoch, leaderEpoch: -1, metadata: '' }];
    this.#submit(
      { op: 'commit', ...this.#name, generation, retentionMs: -1, commits },
      (outcome) => {
        this.start();
        if (outcome?.error !== 'NONE') return;
        if (memberId !== this.#name.memberId)
          this.#violate(`${this.#name.memberId} commits lane ${lane}, which ${memberId} owns`);
        else if (hasMoved)
          this.#violate(
            `${memberId} commits lane ${lane} in epoch ${generation}, and it has moved since`,
          );
      },
    );
  }

  #submit(operation: KafkaGroupOperation, take: Take): void {
    const command = { kind: 'kafkaGroup', group: 'consumers', ...operation } as const;
    this.#connection.send(
      (broker, deadlineUs) => broker.submit(command, { deadlineUs }),
      (outcome) => take(outcome?.kind === 'kafkaGroup' ? outcome : undefined),
    );
  }

  #violate(message: string): void {
    const { world } = this.#connection.cluster;
    // A leader whose clock is far ahead may expire the group, whose epochs then start again.
    if (world.isLogTimeKnown) world.violate('a Kafka partition has one owner', message);
  }
}
