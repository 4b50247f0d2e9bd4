// The requests of a user in any tenant and queue. Its submits of jobs are told to their invariant.

import { encodeUtf8 } from '@queen-ts/base';
import { ackCommand, jobsCommand, popCommand, settleCommand } from '@queen-ts/engine/testing';
import type { PopFields } from '@queen-ts/engine/testing';
import { jobIdIn, SEALING } from '@queen-ts/protocol';
import type { Access, AckCommand, Command, Outcome, PopOutcome } from '@queen-ts/protocol';
import { receiptsOf } from '../clients/sharer.ts';
import type { SubmitsRun } from '../invariants/submits-run.ts';
import { FILTERS } from '../mixed/consumers.ts';
import { configureCommand } from '../mixed/operators.ts';
import { GROUP, submit } from '../mixed/scene.ts';
import type { Scene, Script } from '../mixed/scene.ts';

/** A message. Its payload starts with a value that no other has. */
export interface Item {
  readonly queue: string;
  readonly partition: string;
  readonly id: string;
  readonly data: readonly [value: number, filling: string];
}

export interface JobItem extends Item {
  readonly key?: string | undefined;
  readonly delayMs?: number;
  readonly dependsOn?: readonly string[];
}

const TTL_SECONDS_MIN = 600;

/** The requests of one tenant, queue or token. Its jobs are for the group `work`. */
export class User {
  readonly scene: Scene;
  readonly tenant: string;
  readonly submits: SubmitsRun;
  readonly #terms: { group: string; ttlSeconds: number; keepSeconds: number };

  constructor(scene: Scene, submits: SubmitsRun, tenant: string, keepSeconds: number) {
    this.scene = scene;
    this.submits = submits;
    this.tenant = tenant;
    const ttlSeconds = Math.max(TTL_SECONDS_MIN, keepSeconds);
    this.#terms = { group: GROUP.work, ttlSeconds, keepSeconds };
  }

  send(command: Command, access: Access = { tenant: this.tenant }): Script<Outcome | undefined> {
    return submit(command, access);
  }

  item(queue: string, partition: string, bytes = 0): Item {
    const { id, data } = this.scene.item(queue, partition);
    return { queue, partition, id, data: [(data as number[])[0]!, 'x'.repeat(bytes)] };
  }

  /** Returns the outcome, and the ids of the jobs that were acknowledged. */
  *submitJobs(
    items: readonly JobItem[],
    access?: Access,
  ): Script<{ outcome: Outcome | undefined; ids: string[] }> {
    const jobs = items.map(({ data, ...item }) => ({ ...item, ...this.#terms, payload: data }));
    const acknowledge = this.submits.submitting(this.tenant, items);
    const outcome = yield* this.send(jobsCommand(jobs, this.scene.mint(jobs.length)), access);
    if (outcome?.kind !== 'jobs') return { outcome, ids: [] };
    const ids = items.flatMap(({ id }, i) =>
      outcome.refused.some(({ position }) => position === i)
        ? []
        : (outcome.found.find(({ position }) => position === i)?.id ?? id),
    );
    acknowledge(ids);
    return { outcome, ids };
  }

  setTimers(items: readonly Item[], delayUs: number, access?: Access): Script<Outcome | undefined> {
    const operations = items.map(({ queue, partition, id, data }) => {
      const message = { headers: new Uint8Array(0), payload: encodeUtf8(JSON.stringify(data)) };
      const timer = { queue, partition, timerKey: id, txn: id, delayUs, sealing: SEALING.WAIVED };
      return { op: 'schedule', ...timer, ...message } as const;
    });
    const idBase = this.scene.mint(items.length);
    return this.send({ kind: 'timers', operations, idBase, producerSub: null }, access);
  }

  pushLater(items: readonly Item[], delayUs: number, access?: Access): Script<Outcome | undefined> {
    const delays = new Float64Array(items.length).fill(delayUs);
    return this.send({ ...this.scene.push(items), delays }, access);
  }

  /** The schedule has the item's id as its name, and may submit jobs. */
  schedule({ queue, partition, id, data }: Item, everyMs: number): Script<Outcome | undefined> {
    const none = new Uint8Array(0);
    const timing = { cron: '', timezone: 'UTC', everyMs, missed: 'latest' } as const;
    const message = { headers: none, payload: encodeUtf8(JSON.stringify(data)), fingerprint: none };
    const isJob = this.scene.dice.chance(0.5);
    const target = { queue, partition, ...(isJob && { submitsJob: true as const }) };
    const definition = { ...timing, ...message, ...target, producerSub: undefined };
    const sealing = SEALING.WAIVED;
    return this.send({ kind: 'schedule', op: 'put', name: id, definition, sealing });
  }

  route(source: string, reader: string, start: 'all' | 'now'): Script<Outcome | undefined> {
    const from = [{ queue: source, where: FILTERS[0]! }];
    const route = { from, where: undefined, partitionBy: 'same', start };
    return this.send({ ...configureCommand(this.scene, reader, {}), route });
  }

  putValues(ns: string, keys: readonly string[], bytes: number, ttlSeconds: number) {
    const row = { op: 'put', ns, value: `"${'x'.repeat(bytes)}"`, ttlSeconds } as const;
    const ops = keys.map((key) => ({ ...row, key, expect: undefined, required: false }));
    return this.send({ kind: 'kv', ops });
  }

  pop(fields: PopFields): Script<Outcome | undefined> {
    const defaults = { group: GROUP.work, partitions: 0, leaseSeconds: 1 };
    return this.send(popCommand({ ...defaults, ...fields }, this.scene.mint()));
  }

  /** The messages of a pop, each with its job if it has one. */
  messagesOf({ claims }: PopOutcome): { partition: number; id: string; job: string | undefined }[] {
    return claims.flatMap(({ partitionNumber: partition, spans }) =>
      spans.flatMap(({ baseOffset, first, count }) =>
        this.scene.host.ledger
          .partition(partition)!
          .messages.slice(baseOffset + first, baseOffset + first + count)
          .map(({ transactionId: id }) => ({ partition, id, job: jobIdIn(id) })),
      ),
    );
  }

  /** Completes what a pop has delivered, in either mode. Each job gets the result, if there is one. */
  complete(pop: PopOutcome, result: string | undefined): Script<Outcome | undefined> {
    const receipts = receiptsOf(pop).map((receipt) => ({ receipt }));
    const command = receipts.length > 0 ? settleCommand(receipts, pop.group) : this.#ack(pop);
    const reports = this.messagesOf(pop).map(({ job }) => (job && result ? { result } : null));
    return this.send(reports.some(Boolean) ? { ...command, reports } : command);
  }

  #ack(pop: PopOutcome): AckCommand {
    const items = this.messagesOf(pop).map((it) => ({ ...it, lease: pop.leaseId }));
    return ackCommand(items, { group: pop.group, hashKey: this.scene.host.hashKey() });
  }
}
