// Members of both protocols join, leave, crash, dawdle and lose responses, while topics change and the leader is
// sometimes absent. Those of the consumer protocol also leave topics, and abandon connections whose requests arrive late
// or never. No partition ever has two owners, no live member is dropped, and each partition gets an owner.
// An earlier epoch never commits for a partition that another member has owned since.

import { ByteWriter, randomBelow, SeededRng } from '@queen-ts/base';
import { dump, EngineDriver } from '@queen-ts/engine/testing';
import { syncedAssignment } from '@queen-ts/engine';
import { ASSIGNMENT, Decoder, encode, FIXED, SUBSCRIPTION } from '@queen-ts/kafka/testing';
import { expect, test } from 'vitest';
import { testSeed } from '../../../support/seeds.ts';
import { Consumer } from './consumer.ts';
import { Coordinator } from './coordinator.ts';

const LANES = ['t/0', 't/1', 't/2', 't/3', 't/4', 't/5', 't/6'];
const SEEDS = 5;

function bytesOf(type, value) {
  const writer = new ByteWriter();
  encode(writer, type, value, FIXED);
  return writer.copy();
}

function assignmentOf(partitions) {
  return bytesOf(ASSIGNMENT, {
    topics: [{ name: 't', partitions: partitions.map((it) => LANES.indexOf(it)) }],
  });
}

/** A classic consumer of `t`. A cooperative one keeps its partitions through a join. */
class Classic {
  step = 'join';
  isNew = true;
  partitions = [];

  constructor(group, id, instanceId, isCooperative) {
    Object.assign(this, { group, id, instanceId, isCooperative });
  }

  run() {
    const error = this[this.step]() ?? 'NONE';
    if (
      error === 'REBALANCE_IN_PROGRESS' ||
      (error === 'ILLEGAL_GENERATION' && this.step !== 'consume')
    )
      this.step = 'join';
    else expect(error, `${this.id} in ${this.step}`).toBe('NONE');
  }

  join() {
    if (!this.isCooperative) this.partitions = [];
    const head = bytesOf(SUBSCRIPTION, { version: 1, topics: ['t'] });
    // An assignment's version completes the empty user data, and its partitions are the owned ones.
    const metadata = Buffer.concat([head, Buffer.alloc(2), assignmentOf(this.partitions)]);
    const { isNew, instanceId } = this;
    const { error, generation } = this.group.join(this.id, {
      isNew,
      instanceId,
      protocols: [{ name: 'own', metadata }],
    });
    Object.assign(this, { step: 'sync', isNew: false, generation });
    return error;
  }

  sync() {
    const joined = this.group.joined(this.id, this.generation);
    if (typeof joined !== 'object') return joined;
    const { generation, members } = joined;
    const kept = members.map(({ metadata }) => partitionsIn(metadata.subarray(11)));
    const assignments = members.map(({ memberId }, i) => {
      const target = LANES.filter((_, lane) => lane % members.length === i);
      return {
        memberId,
        assignment: assignmentOf(target.filter((it) => !kept.toSpliced(i, 1).flat().includes(it))),
      };
    });
    Object.assign(this, {
      step: 'awaitSync',
      generation,
      isPartial:
        assignments.length > 0 &&
        assignments.flatMap((it) => partitionsIn(it.assignment)).length < LANES.length,
    });
    return this.group.plan({ op: 'sync', memberId: this.id, generation, assignments }).error;
  }

  awaitSync() {
    const synced = syncedAssignment(this.group.view, {
      group: 'g',
      memberId: this.id,
      generation: this.generation,
    });
    if (typeof synced !== 'object') return synced;
    const assigned = partitionsIn(synced.assignment);
    this.step =
      this.isPartial || this.partitions.some((it) => !assigned.includes(it)) ? 'join' : 'consume';
    this.partitions = assigned;
    return 'NONE';
  }

  consume() {
    return this.group.heartbeat(this.id, this.generation);
  }

  leave() {
    this.group.leave(this.id);
  }
}

function partitionsIn(assignment) {
  if (assignment.length === 0) return [];
  return new Decoder(assignment)
    .read(ASSIGNMENT, FIXED)
    .topics.flatMap(({ name, partitions }) => partitions.map((lane) => `${name}/${lane}`));
}

class Modern extends Consumer {
  taking = this.owned;
  isCalm = false;
  /** For each epoch that it has left behind, the partitions that others have owned since then. */
  lostSince = new Map<number, Set<string>>();
  /** For each abandoned connection, the requests that are still on their way. */
  late = [];

  run(below) {
    if (this.late.length > 0 && below(3) === 0) this.late[below(this.late.length)].shift()?.();
    this.late = this.late.filter((it) => it.length > 0);
    if (!this.isCalm && below(8) === 0) this.abandon(below);
    if (below(8) === 0) return void this.send();
    const isChanging = this.isCalm ? !this.fields.names.includes('t') : below(8) === 0;
    if (isChanging) {
      this.fields.names = this.fields.names.includes('t') ? ['u'] : ['t', 'u'];
    }
    const { epoch } = this;
    let error = this.hear(isChanging ? { ...this.fields, owned: this.owned } : {});
    if (error === 'COORDINATOR_LOAD_IN_PROGRESS') error = this.hear();
    if (this.epoch !== epoch) this.lostSince.set(epoch, new Set());
    if (error === 'FENCED_MEMBER_EPOCH' && !this.fields.names.includes('t')) return this.reset();
    const passing =
      this.epoch === 0 ? ['COORDINATOR_LOAD_IN_PROGRESS', 'UNRELEASED_INSTANCE_ID'] : [];
    expect(['NONE', ...passing], this.id).toContain(error);
    // It finishes with one assignment before it looks at the next.
    if (this.taking === this.owned) this.taking = this.told;
    if (below(3) > 0) this.owned = this.taking;
  }

  /** Commits with one of its last epochs, as a delayed request would. Returns whether that was accepted. */
  commitLate(below) {
    const [epoch, lost] = [...this.lostSince].at(-1 - below(4)) ?? [];
    // A member that has dropped everything may get its last epoch again.
    if (lost === undefined || this.epoch <= epoch) return false;
    const lane = below(LANES.length);
    const isAccepted = this.commit(1, epoch, lane) === 'NONE';
    expect(isAccepted && lost.has(LANES[lane]), `${this.id} at ${epoch} for ${lane}`).toBe(false);
    return isAccepted;
  }

  /** Like Java, it may leave and join again without waiting for a response. */
  abandon(below) {
    const requests = below(2) ? [this.write({ owned: this.owned })] : [];
    if (below(2)) {
      this.reset();
      requests.push(this.writeLeave(), this.write());
    }
    this.late.push(requests.slice(0, below(4)));
    this.connection = {};
  }

  reset() {
    super.reset();
    this.taking = this.owned;
  }

  writeLeave() {
    return this.write({ epoch: this.fields.instanceId ? -2 : -1 });
  }

  leave() {
    this.writeLeave()();
  }
}

test.each(Array.from({ length: SEEDS }, (_, n) => n))('no partition has two owners (%i)', (n) => {
  const rng = new SeededRng(testSeed() + n);
  const below = (bound) => randomBelow(rng, bound);
  const driver = new EngineDriver();
  driver.checksRows = false;
  const group = new Coordinator(driver);
  group.topic('t', LANES.length);
  const clients = new Map();
  const owned = () => [...clients.values()].flatMap((it): string[] => it.partitions).sort();
  // A commit extends its member's session, so only the last seed has any.
  let lateCount = 0;
  const commitLate = (client) => {
    const others = [...clients.values()].flatMap((it) => (it === client ? [] : it.partitions));
    for (const lost of client.lostSince.values()) for (const it of others) lost.add(it);
    for (let i = 0; i < 4; i += 1) if (client.commitLate(below)) lateCount += 1;
  };
  const round = () => {
    for (const client of clients.values()) {
      if (below(8) > 0) client.run(below);
      if (n === SEEDS - 1 && client instanceof Modern) commitLate(client);
      expect(owned().filter((it, i, all) => it === all[i - 1])).toEqual([]);
    }
    group.skip(0.5);
  };
  const change = (slot, id, isClassic) => {
    const instanceId = slot < 2 ? `i${slot}` : undefined;
    if (below(3) > 0) clients.get(slot)?.leave();
    const fields = {
      instanceId,
      names: below(2) ? ['t'] : ['t', 'u'],
      assignor: below(3) ? undefined : 'range',
    };
    clients.set(
      slot,
      isClassic ? new Classic(group, id, instanceId, n % 2 === 0) : new Modern(group, id, fields),
    );
  };
  // Each phase replaces all members, in a random order.
  for (const [phase, type] of [
    'classic',
    'consumer',
    'consumer',
    'classic',
    'consumer',
  ].entries()) {
    const left = new Set([0, 1, 2, 3, 4]);
    for (let i = 0; left.size > 0; i += 1) {
      const slot = below(14);
      left.delete(slot);
      if (slot < 5) change(slot, `m${slot}-${phase}-${i}`, type === 'classic');
      else if (slot === 5) group.skip(3 + below(6));
      else if (slot === 6) group.topic('u', 1 + below(9));
      else if (slot === 7) driver.deleteQueue('u');
      round();
    }
    for (let i = 0; i < 40; i += 1) round();
    for (const client of clients.values()) client.isCalm = true;
    for (let i = 0; i < 90; i += 1) round();
    expect(group.describe()).toMatchObject({ type, state: 'Stable', memberCount: clients.size });
    expect(owned().filter((it) => it.startsWith('t'))).toEqual(LANES);
  }
  expect(lateCount > 0).toBe(n === SEEDS - 1);
  expect(dump(driver.replica)).toEqual(dump(driver.engine));
});
