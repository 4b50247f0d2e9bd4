// Drives the group coordinator of an engine directly, with a manual clock. A replica checks every entry.

import { encodeUtf8 } from '@queen-ts/base';
import {
  completed,
  joinedGeneration,
  readKafkaCommits,
  readKafkaGroup,
  syncedAssignment,
} from '@queen-ts/engine';
import type { EngineView } from '@queen-ts/engine';
import type { EngineDriver } from '@queen-ts/engine/testing';
import type { Access, KafkaCommit, KafkaGroupOperation, KafkaJoin } from '@queen-ts/protocol';

/** One group, as one caller uses it. */
export class Coordinator {
  readonly driver: EngineDriver;
  readonly group: string;
  readonly access: Access | undefined;

  constructor(driver: EngineDriver, group = 'g', access?: Access) {
    this.driver = driver;
    this.group = group;
    this.access = access;
  }

  /** Creates a topic. */
  topic(queue: string, kafkaPartitions = 2, options = {}): void {
    const change = { configs: [], replacesConfigs: false, isDryRun: false, access: this.access };
    const named = {
      queue,
      queueId: this.driver.mintId(),
      options: { kafkaPartitions, ...options },
    };
    this.driver.plan({ kind: 'configureTopic', action: 'create', ...named, ...change });
  }

  plan(operation: KafkaGroupOperation) {
    return this.driver.plan({
      kind: 'kafkaGroup',
      group: this.group,
      access: this.access,
      ...operation,
    });
  }

  /** Joins as a new member of topic `t`, with a session of 10 s and a rebalance timeout of 60 s. */
  join(memberId: string, fields: Partial<KafkaJoin> = {}) {
    return this.plan({
      op: 'join',
      memberId,
      instanceId: undefined,
      isNew: true,
      clientId: 'client',
      clientHost: '/127.0.0.1',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: encodeUtf8('wants t') }],
      topics: ['t'],
      joinDelayMs: 0,
      membersMax: 1000,
      ...fields,
    });
  }

  rejoin(memberId: string, fields: Partial<KafkaJoin> = {}) {
    return this.join(memberId, { isNew: false, ...fields });
  }

  /** Syncs. A group leader assigns `<member id>@<generation>` to each member. */
  sync(memberId: string, generation: number, instanceId?: string) {
    const assignments = this.members().map((id) => ({
      memberId: id,
      assignment: encodeUtf8(`${id}@${generation}`),
    }));
    const claim = { memberId, instanceId, generation };
    return this.plan({
      op: 'sync',
      ...claim,
      protocolType: undefined,
      protocol: undefined,
      assignments,
    }).error;
  }

  /** Makes a new group stable in generation 1, with the first member as its leader. */
  settle(ids: readonly string[], fieldsOf: (id: string) => Partial<KafkaJoin> = () => ({})): void {
    for (const id of ids) this.join(id, { joinDelayMs: 100, ...fieldsOf(id) });
    this.pass(1);
    this.sync(ids[0]!, 1);
  }

  heartbeat(memberId: string, generation: number, instanceId?: string) {
    return this.plan({ op: 'heartbeat', memberId, instanceId, generation }).error;
  }

  leave(memberId: string, instanceId?: string) {
    const { error, itemErrors } = this.plan({ op: 'leave', members: [{ memberId, instanceId }] });
    return itemErrors[0] ?? error;
  }

  /** Commits for partition 0 of topic `t`, by default without being a member. Returns the error, or a refusal's code. */
  commit(offset: number, fields: Partial<KafkaCommit & KafkaCommit['commits'][number]> = {}) {
    const { topic = 't', lane = 0, metadata = '', ...rest } = fields;
    const outcome = this.plan({
      op: 'commit',
      memberId: '',
      instanceId: undefined,
      generation: -1,
      retentionMs: -1,
      commits: [{ topic, lane, offset, leaderEpoch: -1, metadata }],
      ...rest,
    } as KafkaCommit);
    return 'code' in outcome ? outcome.code : (outcome.itemErrors[0] ?? outcome.error);
  }

  /** Lets time pass on a leader that keeps running, and calls `eachSecond` meanwhile. */
  pass(seconds: number, eachSecond?: () => void): void {
    for (let i = 0; i < seconds; i += 1) {
      this.skip(1);
      eachSecond?.();
    }
  }

  /** Lets time pass at once, as during an election, and then handles the deadlines. */
  skip(seconds: number): void {
    const { driver } = this;
    driver.wait(seconds);
    while (driver.engine.nextDeadlineUs() <= driver.nowUs)
      driver.cycle(() => driver.engine.planDue());
  }

  // Reads use the replica, as a follower would.

  joined(memberId: string, generation: number, instanceId?: string) {
    return joinedGeneration(this.view, { group: this.group, memberId, instanceId, generation });
  }

  /** The assignment as text, an error, or undefined while the sync waits. */
  assigned(memberId: string, generation: number) {
    const waiting = { group: this.group, memberId, instanceId: undefined, generation };
    const synced = syncedAssignment(this.view, waiting);
    return typeof synced === 'object' ? Buffer.from(synced.assignment).toString() : synced;
  }

  describe() {
    return completed(readKafkaGroup(this.view, this.group));
  }

  members(): string[] {
    const group = this.describe();
    return typeof group === 'string' ? [] : group.members.map((it) => it.memberId);
  }

  /** All commits as `topic/lane=offset`. */
  commits(): string[] {
    const topics = completed(readKafkaCommits(this.view, this.group, undefined));
    return (typeof topics === 'string' ? [] : topics).flatMap(({ name, lanes }) =>
      lanes.map(({ lane, commit }) => `${name}/${lane}=${commit?.offset}`),
    );
  }

  get view(): EngineView {
    const view = this.driver.replica.view(this.driver.nowUs);
    return this.access === undefined ? view : view.as(this.access);
  }
}
