// A log of plain messages and jobs against a naive model, which never forgets a cancellation. It predicts each delivery
// of an ordered, a pop-mode and a conflating group, while dead letters are replayed, records expire and the groups seek back.
// It also predicts each group's count of pending messages, and its head.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { completed, readExplanation } from '@queen-ts/engine';
import {
  ackCommand,
  checkTotals,
  dump,
  EngineDriver,
  jobsCommand,
  restoredFrom,
  setMode,
  settle,
} from '@queen-ts/engine/testing';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const GROUPS = ['ordered', 'pop', 'conflating'];
const STEPS = {
  append: 8,
  cancel: 4,
  pop: 8,
  seek: 3,
  expire: 2,
  repeat: 1,
  flood: 0.1,
  replay: 2,
  step: 2,
  forget: 1,
  inspect: 8,
  popOne: 4,
  reset: 1,
  delay: 3,
  failBatch: 3,
  fullBatch: 5,
};

class Run {
  readonly #dice: Dice;
  readonly #driver = new EngineDriver({
    partitionsScannedMax: 100,
    stepRowsMax: 3,
    jobPages: { jobsMax: 2, waitUs: 0 },
  });
  readonly #log = [];
  readonly #next = Object.fromEntries(GROUPS.map((it) => [it, 0]));

  constructor(seed: number) {
    this.#dice = new Dice(seed, 1);
    this.#driver.checksRows = false;
    this.#driver.configure('q', { dedupWindowSeconds: 86_400 });
    setMode(this.#driver, { group: 'pop' });
    for (const group of GROUPS) this.pop(group);
  }

  play(steps: number): void {
    for (let i = 0; i < steps; i += 1) this[this.#dice.weighted(Object.entries(STEPS))]();
    checkTotals(restoredFrom(this.#driver), this.#driver.nowUs);
    expect(dump(restoredFrom(this.#driver))).toEqual(dump(this.#driver.replica));
  }

  append(group = this.#dice.pick([...GROUPS, null, null, 'plain'])): void {
    const id = `m${this.#log.length}`;
    if (group === 'plain') this.#driver.push({ queue: 'q', id, data: id });
    else this.#submit({ id, group });
    this.#log.push({ id, group, isCancelled: false });
  }

  cancel(message = this.#log.at(-this.#dice.between(1, 4))): void {
    if (message === undefined) return;
    const { state } = this.#driver.plan({ kind: 'changeJob', id: message.id, action: 'cancel' });
    message.isCancelled ||= state === 'cancelled';
  }

  /** More cancelled jobs than one search looks at. */
  flood(): void {
    this.#driver.cycle(() => {
      for (let i = 0; i < 300; i += 1) {
        this.append(this.#dice.pick([null, 'conflating']));
        this.cancel(this.#log.at(-1));
      }
    });
  }

  /** Another group fails the newest message again and again. Each copy is cancelled with its job. */
  replay(): void {
    const driver = this.#driver;
    const at = { queue: 'q', group: 'failing' };
    for (let hasMore = true; hasMore;) {
      const { messages, isCut } = driver.pop({ ...at, batch: 1000, autoAck: true });
      hasMore = isCut || messages.length > 0;
    }
    this.append();
    for (let left = this.#dice.pick([1, 2, 5, 10, 70]); left > 0; left -= 1) {
      const [message] = driver.pop(at).messages;
      driver.ack([{ ...message, partition: message.partitionNumber, status: 'dlq' }], at.group);
      if (left === 1 && this.#dice.chance(0.3)) this.cancel(this.#log.at(-1));
      const [{ deadLetterId: id }] = driver.deadLetters();
      driver.plan({
        kind: 'replayDeadLetter',
        id,
        onlyFailedGroup: false,
        messageId: driver.mintId(),
      });
      this.#log.push(this.#log.at(-1));
    }
    if (this.#dice.chance(0.5)) this.cancel(this.#log.at(-1));
  }

  /** Does a part of the work that is due. */
  step(): void {
    this.#driver.cycle(() => this.#driver.engine.planDue());
  }

  /** Removes the records of the cancelled jobs. */
  forget(): void {
    const command = { kind: 'removeJobs', queue: 'q', state: 'cancelled', olderThanUs: 0 };
    expect(this.#driver.plan(command).kind).not.toBe('refused');
  }

  /** An id is found or refused, with or without its record. */
  repeat(): void {
    const jobs = this.#log.filter(({ group }) => group !== 'plain');
    if (jobs.length === 0) return;
    const { found, refused } = this.#submit(this.#dice.pick(jobs), this.#dice.pick([0, 500]));
    expect(found.length + refused.length).toBe(1);
  }

  pop(group = this.#dice.pick(GROUPS)): void {
    const conflation = group === 'conflating';
    const left = this.#pending(group).map((offset) => this.#log[offset]);
    const delivered = [];
    for (let hasMore = true; hasMore;) {
      const { messages, isCut } = this.#driver.pop({
        queue: 'q',
        group,
        batch: 50,
        conflation,
        autoAck: !conflation,
      });
      delivered.push(...messages.map(({ data }) => data));
      if (conflation)
        for (const it of messages)
          this.#driver.ack([{ ...it, partition: it.partitionNumber }], group);
      hasMore = isCut || messages.length > 0;
    }
    expect(delivered, group).toEqual(left.slice(conflation ? -1 : 0).map(({ id }) => id));
    this.#next[group] = this.#log.length;
  }

  /** Takes one message. Its worker acks it, or dies while the job is cancelled. */
  popOne(group = this.#dice.pick(['ordered', 'pop'])): void {
    this.#finishDueWork();
    const [offset] = this.#pending(group);
    if (offset === undefined) return;
    const message = this.#log[offset];
    const autoAck = message.group !== group || this.#dice.chance(0.5);
    const { messages } = this.#driver.pop({ queue: 'q', group, batch: 1, autoAck });
    expect(messages).toMatchObject([{ data: message.id }]);
    if (autoAck) return void (this.#next[group] = offset + 1);
    this.cancel(message);
    for (let i = 0; i < 6; i += 1) this.expire();
    this.inspect();
    this.pop(group);
  }

  /** A retry delays one message of a batch, and then any of them is cancelled. Only that message holds the group back. */
  delay(group = 'ordered'): void {
    const [driver, batch] = [this.#driver, this.#lease(group)];
    if (batch.length === 0) return;
    const { item, offset } = this.#dice.pick(batch);
    const command = ackCommand([{ ...item, status: 'retry' }], { group, hashKey: driver.hashKey });
    driver.plan({ ...command, delaysMs: Float64Array.of(600_000) });
    this.cancel(this.#log[this.#dice.pick(batch).offset]);
    this.#finishDueWork();
    if (this.#pending(group).includes(offset)) {
      expect(driver.pop({ queue: 'q', group }).messages).toEqual([]);
      driver.wait(601);
    }
    this.pop(group);
  }

  /** A job of a batch is cancelled, and its worker fails it and completes the others. None of them comes again. */
  failBatch(group = 'ordered'): void {
    const batch = this.#lease(group);
    if (batch.length === 0) return;
    this.cancel(this.#log[this.#dice.pick(batch).offset]);
    const [left, status] = [this.#pending(group), this.#dice.pick(['failed', 'retry', 'dlq'])];
    this.#driver.ack(
      batch.map(({ item, offset }) => (left.includes(offset) ? item : { ...item, status })),
      group,
    );
    this.#next[group] = batch.at(-1).offset + 1;
    this.pop(group);
  }

  /** A pop is full, whatever lies between its messages. Only jobs are marked, and any form of ack settles all of it. */
  fullBatch(group = this.#dice.pick(['ordered', 'pop'])): void {
    const [driver, batch] = [this.#driver, this.#dice.between(2, 5)];
    for (let i = this.#dice.below(8); i > 0; i -= 1) {
      this.append();
      if (i % 2 === 0) this.cancel(this.#log.at(-1));
    }
    this.#finishDueWork();
    const offsets = this.#pending(group).slice(0, batch);
    // A longer range may have more cancelled jobs than this engine's scans allow.
    if (offsets.length === 0 || offsets.at(-1) - offsets[0] > 12) return;
    const how = this.#dice.pick(['autoAck', 'byMessage', 'byLease']);
    const fields = { queue: 'q', group, batch, autoAck: how === 'autoAck' };
    const request = { words: driver.mintId(), isClientKey: false };
    const { messages } = driver.pop(fields, request);
    expect(driver.pop(fields, request).messages, 'a repeat').toEqual(messages);
    expect(messages.map(({ offset }) => offset)).toEqual(offsets);
    for (const { offset, isJob } of messages)
      if (isJob) expect([group, null]).toContain(this.#log[offset].group);
    if (how !== 'autoAck' && group === 'pop') settle(driver, messages);
    else if (how === 'byMessage')
      driver.ack(
        messages.map((it) => ({ ...it, partition: it.partitionNumber })),
        group,
      );
    else if (how === 'byLease')
      driver.plan({
        kind: 'ackLeases',
        leases: [{ leaseId: messages[0].lease, except: [] }],
        acceptsLate: false,
      });
    this.#next[group] = offsets.at(-1) + 1;
    this.inspect();
  }

  #lease(group: string) {
    this.#finishDueWork();
    const offsets = this.#pending(group);
    return this.#driver.pop({ queue: 'q', group, batch: 3 }).messages.map((it, i) => {
      expect(it.data).toBe(this.#log[offsets[i]].id);
      return { item: { ...it, partition: it.partitionNumber }, offset: offsets[i] };
    });
  }

  inspect(): void {
    const { engine, replica, nowUs } = this.#driver;
    for (const it of [engine, replica]) checkTotals(it, nowUs);
    if (this.#log.length === 0) return;
    this.#finishDueWork();
    for (const group of GROUPS) {
      const left = this.#pending(group);
      const at = { queue: 'q', group, partition: 'Default' };
      expect(completed(readExplanation(replica.view(nowUs), at)), group).toMatchObject({
        pending: left.length,
        ready: left.length,
        ...(group !== 'conflating' && { headOffset: left[0] }),
      });
    }
  }

  /** Deletes a group's cursors. */
  reset(group = this.#dice.pick(GROUPS)): void {
    this.#driver.plan({ kind: 'deleteGroup', queue: 'q', group, withRegistration: false });
    this.#next[group] = 0;
  }

  #pending(group: string): number[] {
    return this.#log
      .flatMap((it, offset) => (it.isCancelled && (it.group ?? group) === group ? [] : offset))
      .filter((offset) => offset >= this.#next[group]);
  }

  seek(): void {
    const group = this.#dice.pick(GROUPS);
    this.#driver.plan({ kind: 'seek', queue: 'q', group, target: { kind: 'instant', atUs: 1 } });
    this.#next[group] = 0;
  }

  expire(): void {
    this.#driver.wait(61);
    this.#finishDueWork();
  }

  #finishDueWork(): void {
    const { engine } = this.#driver;
    while (engine.nextDeadlineUs() <= this.#driver.nowUs)
      this.#driver.cycle(() => engine.planDue());
  }

  #submit({ id, group }, delayMs = 0) {
    const item = { id, group, delayMs, payload: id, ttlSeconds: 1, keepSeconds: 1 };
    return this.#driver.plan(jobsCommand([item], this.#driver.mintId()));
  }
}

it('no group gets a job that was cancelled for it', () => {
  for (let i = 0; i < (isLongSuite() ? caseCount(200) : 5); i += 1) {
    const seed = testSeed() + i;
    try {
      new Run(seed).play(100);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
});
