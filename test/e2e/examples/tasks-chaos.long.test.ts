// The order and the agent on three nodes, while workers and the leader are killed at random.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { randomBelow, SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { event, Queen, task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { testSeed } from '../../support/seeds.ts';
import { MemberCluster } from '../cluster/harness/member-cluster.ts';
import { startProgram } from './program.ts';

const [CUSTOMERS, CHATS, QUESTIONS_EACH, WORKERS] = [20, 6, 8, 2];
/** With five, some of a customer's orders are still submitted only after an earlier one has ended. */
const ORDERS_EACH = Math.max(5, caseCount(15));
const END_DEADLINE_MS = 240_000;

// The examples' contracts, as a service that only submits would write them.
const fulfil = task<{ id: string; customer: string; cents: number }, string>('fulfil', {
  partition: ({ customer }) => customer,
});
const chat = task('chat');
const [approval, question] = [event('approval'), event('question')];

interface Call {
  readonly service: string;
  /** The id of an order, or the text of a question: `ENTITY-NUMBER`. */
  readonly subject: string;
  readonly key: string;
  readonly pid: number;
  readonly atMs: number;
  readonly hasFailed: boolean;
  /** The response, by which a stored result names its call. */
  readonly mark: string;
}

const times = <T>(count: number, make: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => make(i));

test('every job ends rightly, and only a running step repeats', { timeout: 400_000 }, async () => {
  await using stack = new AsyncDisposableStack();
  const seed = testSeed();
  const rng = new SeededRng(seed);
  const below = (bound: number) => randomBelow(rng, bound);
  const plans = times(CUSTOMERS, (c) =>
    times(ORDERS_EACH, (n) => ({
      order: { id: `c${c}-${n}`, customer: `c${c}`, cents: below(3) === 0 ? 900 : 25_000 },
      isApproved: below(3) > 0,
      answerAfterMs: below(2000),
      cancelAfterMs: below(4) === 0 ? below(2500) : undefined,
    })),
  );

  // A call that fails has had its effect all the same.
  const calls: Call[] = [];
  const unanswered = new Set<Call>();
  const provider = createServer((request, response) => {
    json(request).then(
      (body) => {
        const hasFailed = below(30) === 0;
        const mark = `<${calls.length}>`;
        const call = { ...(body as Call), atMs: Date.now(), hasFailed, mark };
        calls.push(call);
        unanswered.add(call);
        const answer = () => {
          unanswered.delete(call);
          response.writeHead(hasFailed ? 503 : 200).end(mark);
        };
        setTimeout(answer, 20 + below(400));
      },
      () => response.destroy(), // its worker was killed
    );
  }).listen(0, '127.0.0.1');
  stack.defer(() => provider.close().closeAllConnections());
  await once(provider, 'listening');

  const cluster = stack.adopt(
    await MemberCluster.found({ size: 3, environment: { QUEEN_HTTP_WORKERS: '2' } }),
    (it) => it.dispose(),
  );
  const queen = stack.use(new Queen({ urls: cluster.urls, handleSignals: false }));
  for (const name of ['fulfil', 'ship', 'chat'])
    await queen.queue(name).config({ preset: 'jobs', leaseTime: 4 }).create();

  const env = {
    QUEEN_URL: cluster.urls.join(),
    PROVIDER_URL: `http://127.0.0.1:${(provider.address() as AddressInfo).port}`,
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
  };
  const lostLeases: { pid: number; jobId: string; atMs: number }[] = [];
  const killedAtMs = new Map<number, number>();
  const crashes: string[] = [];
  const startWorker = async () => {
    const child = startProgram('test/e2e/examples/chaos-worker.ts', env);
    let log = '';
    child.stderr.on('data', (text) => (log = (log + text).slice(-4000)));
    child.on('exit', (_, signal) => signal === 'SIGKILL' || crashes.push(log));
    const lines = createInterface(child.stdout);
    await once(lines, 'line');
    lines.on('line', (line) => lostLeases.push({ ...JSON.parse(line), pid: child.pid }));
    return child;
  };
  const workers = await Promise.all(times(WORKERS, startWorker));

  const persist = <T>(what: string, send: () => Promise<T>) =>
    eventually(what, async () => ({ value: await send() }), END_DEADLINE_MS);
  const cancelled = new Set<string>();
  const cancel = async (id: string) => {
    if ((await persist('a cancel', () => queen.job(id).cancel())).value) cancelled.add(id);
  };
  const send = (id: string, name: typeof question, data: unknown, eventId: string) =>
    persist('an event', () =>
      queen
        .job(id)
        .sendEvent(name, data, { id: eventId })
        .catch((error) => expect(error.code).toBe('job_ended')),
    );
  const ended = (id: string) =>
    queen
      .job(id)
      .result({ timeout: END_DEADLINE_MS })
      .catch((error) => expect(error.code, id).toMatch(/^job_(failed|cancelled)$/));

  // Each customer has up to three open orders.
  const customers = plans.map(async (orders) => {
    const ends: Promise<unknown>[] = [];
    for (const { order, isApproved, answerAfterMs, cancelAfterMs } of orders) {
      const { id } = order;
      await ends.at(-3);
      await persist('a submit', () => queen.submit(fulfil, order, { id }));
      const turn = Promise.resolve(ends.at(-1));
      ends.push(
        Promise.all([
          turn.then(() => sleep(answerAfterMs)).then(() => send(id, approval, { isApproved }, 'a')),
          cancelAfterMs !== undefined &&
            (cancelAfterMs % 4 === 0 ? Promise.resolve() : turn)
              .then(() => sleep(cancelAfterMs))
              .then(() => cancel(id)),
          ended(id),
        ]),
      );
    }
    await Promise.all(ends);
  });
  const thoughts = async (id: string) =>
    (await queen.job(id).history()).filter(
      ({ name, state }) => name.startsWith('think') && state === 'completed',
    );
  const chats = times(CHATS, async (c) => {
    const id = `chat${c}`;
    await persist('a submit', () => queen.submit(chat, null, { id }));
    for (let n = 0; n < QUESTIONS_EACH; n += 1) {
      await send(id, question, `${id}-${n}`, `q${n}`);
      await sleep(below(8000));
    }
    const isAnswered = async () =>
      sleep(1000).then(async () => (await thoughts(id)).length >= 2 * QUESTIONS_EACH);
    await eventually(`the answers of ${id}`, isAnswered, END_DEADLINE_MS);
    await cancel(id);
    await ended(id);
  });

  const over = new AbortController();
  const again = async (pauseMs: number, fault: () => Promise<unknown>) => {
    const { signal } = over;
    while (await sleep(pauseMs + below(pauseMs), true, { signal }).catch(() => false))
      await fault();
  };
  let leaderKills = 0;
  const faults = Promise.all([
    again(2500, async () => {
      const slot = below(WORKERS);
      const isCalling = () => unanswered.values().some(({ pid }) => pid === workers[slot]!.pid);
      // At least one kill interrupts a step.
      if (killedAtMs.size === 0) await eventually('a call of the worker', isCalling);
      workers[slot]!.kill('SIGKILL');
      await once(workers[slot]!, 'exit');
      killedAtMs.set(workers[slot]!.pid!, Date.now());
      workers[slot] = await startWorker();
    }),
    again(6000, async () => {
      const leader = await cluster.electedLeader();
      await cluster.kill(leader);
      leaderKills += 1;
      await sleep(below(2000));
      await cluster.start(leader);
      await cluster.healthy();
    }),
  ]);
  try {
    await Promise.race([Promise.all([...customers, ...chats]), faults]);
  } finally {
    over.abort();
    await faults;
  }
  expect(crashes).toEqual([]);
  expect(Math.min(killedAtMs.size, leaderKills)).toBeGreaterThan(0);

  // Each order has shipped or is paid back. One whose shipment has outrun its cancellation is completed.
  const ends = { completed: 0, refused: 0, cancelled: 0, cancelledAfterShipping: 0, refunded: 0 };
  const bySubject = Map.groupBy(calls, ({ subject }) => subject);
  for (const { order, isApproved } of plans.flat()) {
    const { id, cents } = order;
    const [{ state, result }, history] = [
      await queen.job(id).status(),
      await queen.job(id).history(),
    ];
    const own = bySubject.get(id) ?? [];
    const keysOf = (service: string) =>
      new Set(own.filter((it) => it.service === service && !it.hasFailed).map(({ key }) => key));
    const about = JSON.stringify({ id, state, history, own });
    const hasShipped = history.some((it) => it.name === 'ship' && it.state === 'completed');
    const isRefused = cents > 900 && !isApproved;
    const isRefunded = keysOf('refund').size > 0;
    if (cancelled.has(id) && !hasShipped)
      expect(state, about).toMatch(isRefused ? /cancelled|failed/ : /cancelled/);
    else if (isRefused) expect(state, about).toBe('failed');
    else expect([state, result], about).toEqual(['completed', expect.stringMatching(/^<\d+>$/)]);
    if (isRefused) expect(keysOf('ship').size, about).toBe(0);
    if (hasShipped) expect([keysOf('charge').size, keysOf('ship').size], about).toEqual([1, 1]);
    if (own.length > 0) expect(isRefunded, about).toBe(!hasShipped);
    expect(state === 'completed', about).toBe(hasShipped);
    ends[state === 'failed' ? 'refused' : state] += 1;
    ends.cancelledAfterShipping += Number(hasShipped && cancelled.has(id));
    ends.refunded += Number(isRefunded);
  }

  // Each answer was given with the whole memory.
  for (const id of times(CHATS, (c) => `chat${c}`)) {
    expect((await queen.job(id).status()).state).toBe('cancelled');
    expect((await thoughts(id)).map(({ result }) => (result as { text: string }).text)).toEqual(
      times(QUESTIONS_EACH, (n) => [
        'Let me look.',
        `I remember ${40 * (n + 1)} KiB. You asked: ${id}-${n}`,
      ]).flat(),
    );
  }

  // Entities keep their order. The child of a cancelled order may still be running when that has ended.
  const byKey = Map.groupBy(calls, ({ key }) => key);
  const begun = [...byKey.values()]
    .map(([first]) => first!)
    .filter(({ service, subject }) => service !== 'ship' || !cancelled.has(subject));
  for (const [entity, own] of Map.groupBy(begun, ({ subject }) => subject.split('-')[0])) {
    const numbers = own.map(({ subject }) => Number(subject.split('-')[1]));
    expect(numbers, entity).toEqual(numbers.toSorted((a, b) => a - b));
  }

  // A call repeats only after a failure, a kill or a lost lease, and never once its result is stored.
  const repeats = { afterFailure: 0, afterKill: 0, afterLostLease: 0 };
  for (const [key, own] of byKey) {
    if (own.length === 1) continue;
    const [jobKey = '', name = '', undo] = key.split(':').map(decodeURIComponent);
    const { service, subject } = own[0]!;
    // The key of a child is not its id.
    const parent = service === 'ship' ? await queen.job(subject).history() : [];
    const jobId = parent.find((it) => it.name === 'ship')?.job ?? jobKey;
    const job = queen.job(jobId);
    const stored =
      name === '' ? await job.status() : (await job.history()).find((it) => it.name === name)!;
    const about = JSON.stringify({ own, killedAtMs: [...killedAtMs], lostLeases });
    const hasLostLease = ({ pid, atMs }: Call) =>
      lostLeases.some((it) => it.pid === pid && it.jobId === jobId && it.atMs >= atMs);
    // An undo stores no result.
    if (stored.state === 'completed' && undo === undefined) {
      // A job's result may still be accepted after its lease, while the repeat is running.
      const kept = own.find(({ mark }) => JSON.stringify(stored.result).includes(mark))!;
      expect(kept === own.at(-1) || (name === '' && hasLostLease(kept)), about).toBe(true);
    }
    for (const [i, call] of own.slice(0, -1).entries()) {
      if (call.hasFailed) repeats.afterFailure += 1;
      else if (killedAtMs.get(call.pid)! <= own[i + 1]!.atMs) repeats.afterKill += 1;
      else {
        expect(hasLostLease(call), about).toBe(true);
        repeats.afterLostLease += 1;
      }
    }
  }
  expect(Math.min(ends.completed, ends.refused, ends.cancelled, ends.refunded)).toBeGreaterThan(0);
  const kills = { workers: killedAtMs.size, leaders: leaderKills };
  const counts = { seed, kills, ends, calls: calls.length, keys: byKey.size, repeats };
  process.stdout.write(`${JSON.stringify(counts)}\n`);
});
