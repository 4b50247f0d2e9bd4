// Timers, of which some are rescheduled or cancelled. Nothing is sent twice, nobody pops, and the queue
// does not deduplicate, so each message in it is one firing.

import { randomBelow } from '@queen-ts/base';
import type { Rng } from '@queen-ts/base';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import { checkTimers } from '../checkers/timers.ts';
import type { Firings, JudgedTimer } from '../checkers/timers.ts';
import { partitionKey } from '../history/records.ts';
import type { NodeContents } from '../history/records.ts';
import { createQueue, insist, whileRunning } from './consuming.ts';
import { readContents } from './contents.ts';
import { MemberClient } from './member-client.ts';
import type { NamedVerdict, Workload, WorkloadContext } from './workload.ts';

const QUEUE = 'chaos-timers';
const PARTITION = 'Default';

/** Longer than an election, so that timers are scheduled by one leader and fired by another. */
const DELAY_MS_MAX = 5000;
const PAUSE_MS = 50;
const FIRE_DEADLINE_MS = 60_000;

/** The status of a confirmed operation, or why there is none. */
type Result = 'scheduled' | 'rescheduled' | 'cancelled' | 'absent' | 'refused' | 'unknown';

/** How often a scheduled timer must fire after a second operation on its key. */
const AFTERWARDS: Readonly<Record<Result, Firings>> = {
  cancelled: 'never',
  rescheduled: 'never',
  absent: 'once',
  scheduled: 'once',
  refused: 'once',
  unknown: 'at most once',
};

/** A client of timers. */
export class TimerWorkload implements Workload {
  readonly reads = [{ queue: QUEUE, partitions: [PARTITION] }];
  readonly #context: WorkloadContext;
  readonly #rng: Rng;
  readonly #timers: JudgedTimer[] = [];

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#rng = context.rng();
  }

  prepare(): Promise<void> {
    return createQueue(this.#context, QUEUE, { dedupWindowSeconds: 0 });
  }

  run(signal: AbortSignal): Promise<void> {
    return whileRunning(this.#context, signal, (client, round) => this.#step(client, round));
  }

  async settle(): Promise<void> {
    const client = this.#context.client();
    const isEmpty = async (): Promise<true | undefined> => {
      const path = `/api/v1/timers/${QUEUE}?mode=count`;
      const { text } = await insist('the count of timers', () => client.ask('GET', path));
      return (JSON.parse(text) as { count: number }).count === 0 || undefined;
    };
    await eventually('every timer to fire', isEmpty, FIRE_DEADLINE_MS);
    client.close();
  }

  judge(contents: readonly NodeContents[]): readonly NamedVerdict[] {
    const nodes = contents.map(({ node, partitions }) => {
      return { node, messages: partitions.get(partitionKey(QUEUE, PARTITION)) ?? [] };
    });
    return [{ checker: 'timers', ...checkTimers(this.#timers, nodes) }];
  }

  async judgeRestore(url: string): Promise<NamedVerdict> {
    const client = new MemberClient([url], this.#rng);
    const contents = await readContents(client, this.reads).finally(() => client.close());
    return { ...this.judge(contents)[0]!, checker: 'timers: restored' };
  }

  /** Of four timers, one is cancelled and one is rescheduled. */
  async #step(client: MemberClient, round: number): Promise<void> {
    const timerKey = `k${round}`;
    const { timer } = await this.#schedule(client, timerKey);
    await pause(PAUSE_MS);
    if (timer.firings !== 'once' || round % 2 === 1) return;
    const second =
      round % 4 === 0
        ? await send(client, { op: 'cancel', timerKey })
        : (await this.#schedule(client, timerKey)).result;
    timer.firings = AFTERWARDS[second];
  }

  async #schedule(
    client: MemberClient,
    timerKey: string,
  ): Promise<{ readonly timer: JudgedTimer; readonly result: Result }> {
    const txn = `t${this.#timers.length}`;
    const payload = JSON.stringify({ timerKey, txn });
    const timer: JudgedTimer = { txn, payload, firings: 'at most once' };
    this.#timers.push(timer);
    // Some fire at once, and some race the operation that follows.
    const delayMs = randomBelow(
      this.#rng,
      randomBelow(this.#rng, 4) === 0 ? 2 * PAUSE_MS : DELAY_MS_MAX,
    );
    const result = await send(client, {
      op: 'schedule',
      timerKey,
      txn,
      delayMs,
      payload: btoa(payload),
    });
    if (result !== 'unknown') timer.firings = result === 'refused' ? 'never' : 'once';
    return { timer, result };
  }
}

async function send(client: MemberClient, operation: object): Promise<Result> {
  const body = { operations: [{ queue: QUEUE, ...operation }] };
  const { outcome } = await client.ask('POST', '/api/v1/timers', { body });
  if (outcome.kind !== 'ok') return outcome.kind;
  return (JSON.parse(outcome.value.text) as { results: [{ status: Result }] }).results[0].status;
}
