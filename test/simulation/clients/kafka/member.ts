// A member of a Kafka group. It joins, syncs, sends heartbeats and commits. Until it is stopped it also leaves, joins
// without need, and stalls beyond the rebalance timeout before a commit.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { EngineView, Read } from '@queen-ts/engine';
import { joinedGeneration, readKafkaCommits, syncedAssignment } from '@queen-ts/engine';
import type {
  KafkaGroupError,
  KafkaGroupOperation,
  KafkaGroupOutcome,
  KafkaMemberClaim,
} from '@queen-ts/protocol';
import { TOPIC } from './connection.ts';
import type { Connection } from './connection.ts';
import { assignmentOf } from './group-history.ts';
import type { GroupHistory } from './group-history.ts';

const GROUP = 'readers';
const REBALANCE_TIMEOUT_MS = 500;

/** One consumer. It takes a new member id whenever the group has dropped it. */
export class Member {
  /** The generation for which it has its assignment. */
  stableIn: number | undefined;
  readonly #connection: Connection;
  readonly #history: GroupHistory;
  readonly #name: string;
  #lives = 0;
  #generation = 0;
  #phase: 'churn' | 'peace' | 'closed' = 'churn';
  /** What it does next, and again if that has no result. */
  #step = (): void => this.#join();

  constructor(connection: Connection, history: GroupHistory, name: string) {
    this.#connection = connection;
    this.#history = history;
    this.#name = name;
  }

  start(): void {
    if (this.#phase !== 'closed') this.#connection.later(() => this.#step());
  }

  /** Causes no more rebalances. */
  stop(): void {
    this.#phase = 'peace';
  }

  /** Sends nothing any more. */
  close(): void {
    this.#phase = 'closed';
  }

  get #claim(): KafkaMemberClaim {
    const memberId = `${this.#name}-${this.#lives}`;
    return { memberId, instanceId: undefined, generation: this.#generation };
  }

  #join(): void {
    const join = {
      op: 'join',
      ...this.#claim,
      isNew: this.#generation === 0,
      clientId: this.#name,
      clientHost: '',
      sessionTimeoutMs: 6000,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Uint8Array.of(1) }],
      topics: [TOPIC],
      joinDelayMs: 0,
      membersMax: 100,
    } as const;
    this.#submit(join, (outcome) => {
      if (outcome.error !== 'NONE') return;
      this.#generation = outcome.generation;
      this.#waitFor(joinedGeneration, ({ generation, leader, members }) => {
        this.#history.joined(generation, leader);
        this.#generation = generation;
        this.#step = () => this.#sync(members);
      });
    });
  }

  #sync(members: readonly { readonly memberId: string }[]): void {
    const claim = this.#claim;
    if (this.#phase === 'churn' && members.length > 1 && this.#connection.dice.chance(0.3)) {
      // The group leader leaves while the others wait for their assignments.
      const leave = (): void => this.#submit({ op: 'leave', members: [claim] });
      this.#connection.cluster.world.time.after(REBALANCE_TIMEOUT_MS * 300, 'client', 0, leave);
      return;
    }
    const assignments = members.map(({ memberId }) => ({
      memberId,
      assignment: encodeUtf8(assignmentOf(memberId, claim.generation)),
    }));
    this.#submit(
      { op: 'sync', ...claim, protocolType: undefined, protocol: undefined, assignments },
      ({ error }) => {
        if (error !== 'NONE') return;
        this.#waitFor(syncedAssignment, ({ assignment }) => {
          this.#history.assigned(
            claim.memberId,
            claim.generation,
            decodeUtf8(assignment, 0, assignment.length)!,
          );
          this.stableIn = claim.generation;
          this.#step = () => this.#work();
        });
      },
    );
  }

  #work(): void {
    const { dice, cluster } = this.#connection;
    const rare = this.#phase === 'churn' ? 1 : 0;
    const stallUs = 2 * REBALANCE_TIMEOUT_MS * 1000;
    dice.weighted<() => unknown>([
      [() => this.#submit({ op: 'heartbeat', ...this.#claim }), 5],
      [() => this.#commit(), 5],
      [() => this.#readCommit(), 3],
      [() => this.#submit({ op: 'leave', members: [this.#claim] }), rare],
      [() => this.#goOn('REBALANCE_IN_PROGRESS'), rare],
      [() => cluster.world.time.after(stallUs, 'client', 0, () => this.#commit()), rare],
    ])();
  }

  #commit(): void {
    const { offset, done } = this.#history.committing(this.#generation);
    const commits = [{ topic: TOPIC, lane: 0, offset, leaderEpoch: -1, metadata: '' }];
    this.#submit({ op: 'commit', ...this.#claim, retentionMs: -1, commits }, (outcome) =>
      done((outcome.itemErrors[0] ?? outcome.error) === 'NONE'),
    );
  }

  #readCommit(): void {
    const judge = this.#history.reading();
    this.#connection.read(
      (view) => readKafkaCommits(view, GROUP, undefined),
      (topics) => {
        if (typeof topics === 'object') judge(topics[0]?.lanes[0]?.commit?.offset);
        this.start();
      },
    );
  }

  /** Makes it poll, as the port does for a request that waits. */
  #waitFor<T extends object>(
    check: (
      view: EngineView,
      member: KafkaMemberClaim & { group: string },
    ) => T | KafkaGroupError | undefined,
    take: (result: T) => void,
  ): void {
    const member = { ...this.#claim, group: GROUP };
    function* read(view: EngineView): Read<T | KafkaGroupError | undefined> {
      if (view.spend(1)) yield;
      return check(view, member);
    }
    this.#step = () =>
      this.#connection.read(read, (result) => {
        if (typeof result === 'object') take(result);
        this.#goOn(typeof result === 'string' ? result : 'NONE');
      });
  }

  #submit(operation: KafkaGroupOperation, take?: (outcome: KafkaGroupOutcome) => void): void {
    const command = { kind: 'kafkaGroup', group: GROUP, ...operation } as const;
    this.#connection.send(
      (broker, deadlineUs) => broker.submit(command, { deadlineUs }),
      (outcome) => {
        if (outcome?.kind !== 'kafkaGroup') return this.start();
        const { trace } = this.#connection.cluster.world;
        trace.add(
          () =>
            `${operation.op} of ${this.#claim.memberId} in ${this.#generation}: ${outcome.error}`,
        );
        take?.(outcome);
        this.#goOn(outcome.error);
      },
    );
  }

  /** Every error makes it join again. */
  #goOn(error: KafkaGroupError): void {
    if (error === 'UNKNOWN_MEMBER_ID') {
      this.#lives += 1;
      this.#generation = 0;
    }
    if (error !== 'NONE') {
      this.stableIn = undefined;
      this.#step = () => this.#join();
    }
    this.start();
  }
}
