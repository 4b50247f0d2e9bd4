// Plays a scenario on a test broker, and has the ledger judge its end.

import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@queen-ts/client';
import type { TestBroker } from '@queen-ts/server/test-broker';
import { tasksOf } from './code.ts';
import { judge } from './ledger.ts';
import type { End } from './ledger.ts';
import { changed } from './scenario.ts';
import type { Change, Scenario } from './scenario.ts';

const NEVER = new Promise<never>(() => {});
const SILENT = { info() {}, warn() {}, error() {} };

/** Far more seconds than any program needs. */
const SECONDS_MAX = 600;

let count = 0;

/** The product under test. `sdkUrl` is what a thread imports. */
export interface Product {
  readonly sdk: typeof Sdk;
  readonly sdkUrl: string;
  readonly broker: TestBroker;
}

/** The bookings of the workers of one scenario. Threads need a file. Those of a worker end with its life. */
class Bank {
  isHealed = false;
  readonly file: string | undefined;
  readonly #lines: object[] = [];

  constructor(inThreads: boolean) {
    this.file = inThreads ? join(mkdtempSync(join(tmpdir(), 'queen-bank-')), 'bank') : undefined;
    if (this.file) writeFileSync(this.file, '');
  }

  add(line: object): void {
    if (this.file) appendFileSync(this.file, `${JSON.stringify(line)}\n`);
    else this.#lines.push(line);
  }

  heal(): void {
    this.isHealed = true;
    if (this.file) writeFileSync(`${this.file}.healed`, '');
  }

  close(): void {
    if (this.file) rmSync(join(this.file, '..'), { recursive: true });
  }

  read() {
    const texts = this.file ? readFileSync(this.file, 'utf8').split('\n').slice(0, -1) : [];
    let liveFrom = 0;
    return [...this.#lines, ...texts.map((it) => JSON.parse(it))].filter(({ life, death }) => {
      if (death !== undefined) liveFrom = death + 1;
      return life >= liveFrom;
    });
  }
}

export async function play({ sdk, sdkUrl, broker }: Product, scenario: Scenario) {
  const { clock, client } = broker;
  const { program: first, inThreads = false, eventS = 0, repair } = scenario;
  const name = `flow-${(count += 1)}`;
  const bank = new Bank(inThreads);
  const pending = [...scenario.disturbances];
  const closing: Promise<unknown>[] = [];
  let [program, life, requestCount, deployCount] = [first, -1, 0, 0];
  let worker: Sdk.Queen | undefined;

  const schedule = (ms, callback) => {
    void clock.sleep(Math.max(0, ms)).then(() => callback?.());
    return () => (callback = undefined);
  };
  const kill = () => {
    bank.add({ death: life });
    life += 1;
    if (worker) closing.push(worker.close({ timeoutMillis: 0 }).catch(() => {}));
    worker = undefined;
  };
  const restart = (change?: Change) => {
    kill();
    if (change) program = changed(program, first, change, (deployCount += 1));
    const own = life;
    const disturb = async (request, isAfter) => {
      for (const it of pending.filter((d) => d.request === request && !!d.isAfter === isAfter)) {
        const happen = async () => {
          if (own !== life) return;
          if (it.what === 'cancel') await client.job(name).cancel();
          else restart(it.what === 'kill' ? undefined : it.what);
        };
        if (it.delayMs) void clock.sleep(it.delayMs).then(happen);
        else await happen();
      }
    };
    const fetch = async (url, init) => {
      const request = url.endsWith('/jobs/steps') && own === life ? requestCount++ : -1;
      await disturb(request, false);
      const response = own === life ? await broker.fetch(url, init) : undefined;
      await disturb(request, true);
      if (own !== life) throw new Error('the worker is dead');
      return response;
    };
    const timers = { now: () => clock.now(), schedule };
    worker = new sdk.Queen({
      url: 'http://127.0.0.1',
      fetch,
      timers,
      logger: SILENT,
      handleSignals: false,
    });
    const module = new URL('./thread-module.ts', import.meta.url);
    module.searchParams.set(
      'of',
      JSON.stringify({ sdk: sdkUrl, name, program, file: bank.file, life }),
    );
    const tasks = tasksOf(sdk, name, program, {
      book: (it) => bank.add({ ...it, life: own }),
      sleep: (ms) => (ms > 0 ? clock.sleep(ms) : Promise.resolve()),
      exit: () => NEVER,
      isHealed: () => bank.isHealed,
    });
    (inThreads ? worker.work(module, { threads: 2 }) : worker.work(tasks)).catch(() => {});
  };

  // The job of a dead worker comes back sooner.
  for (const queue of [name, `${name}-child`])
    await client.queue(queue).config({ leaseTime: 6 }).create();
  restart();
  // A contract without the schema, so that only the worker generates the token.
  const contract = sdk.task(name, first.isOrdered ? { partition: () => 'p' } : {});
  await clock.advance();
  if (inThreads) while (!(await isDefined(client, name))) await sleep(10);
  const job = await client.submit(contract, { at: 5 }, { id: name });

  let second = 0;
  const untilEnd = async (): Promise<End> => {
    for (const lastSecond = second + SECONDS_MAX; second < lastSecond; second += 1) {
      if (second === eventS)
        for (const _ of [1, 2]) await job.sendEvent(sdk.event('answer'), 1).catch(() => {});
      await clock.advance(second === 0 ? 0 : 1000);
      // The manual clock does not wait for threads.
      for (let i = 0; inThreads && i < 100 && (await isRunning(client, name)); i += 1)
        await sleep(5);
      const { state, waitingFor, result } = await job.status();
      if (waitingFor === 'blocked') return { state: 'blocked' };
      // A child may still be undoing itself.
      const { waiting, running } = await client
        .countJobs({ queue: `${name}-child` })
        .catch(() => ({}));
      if (state !== 'waiting' && state !== 'running' && !waiting && !running)
        return { state, done: result } as End;
    }
    throw new Error(`the job hangs: ${JSON.stringify([await job.status(), await job.history()])}`);
  };

  try {
    let end = await untilEnd();
    const wasBlocked = end.state === 'blocked';
    if (repair !== undefined && (wasBlocked || end.state === 'failed')) {
      bank.heal();
      if (repair === 'fix' || repair === 'rollback') restart({ kind: repair });
      if (repair === 'cancel') await job.cancel();
      else
        await job.retry().catch(({ code }) => code === 'job_not_retryable' || Promise.reject(code));
      end = await untilEnd();
    }
    const history = await job.history();
    const runs = history.filter(({ kind, state }) => kind === 'run' && state !== 'completed');
    const { error } = await job.status();
    kill();
    const bookings = bank.read();
    const faults = judge(
      bookings,
      { ...end, unsuccessful: runs.map((it) => it.name) },
      first.style,
    );
    if (end.state === 'blocked' && (deployCount === 0 || !error))
      faults.push('the job is blocked for no reason');
    const items = history.map(
      ({ kind, name: step, state, error: its }) => `${kind} ${step} ${state} ${its?.code ?? ''}`,
    );
    return { state: end.state, wasBlocked, faults, error, bookings, items };
  } finally {
    kill();
    await clock.advance();
    if (inThreads) await Promise.all(closing);
    bank.close();
    for (const queue of [name, `${name}-child`])
      await client
        .queue(queue)
        .delete()
        .catch(() => {});
  }
}

async function isDefined(client, name) {
  return (await client.admin.getQueue(name)).options?.durableSteps === true;
}

async function isRunning(client, name) {
  const counts = await Promise.all(
    [name, `${name}-child`].map((queue) => client.countJobs({ queue }).catch(() => ({}))),
  );
  return counts.some(({ running }) => running > 0);
}
