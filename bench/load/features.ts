// What the benchmark `features` does with each feature. A message counts when it reaches its handler.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@queen-ts/client';
import type { Stage } from '../runner/stage.ts';
import { inParallel, timed, timeIsUp, times, until } from '../runner/timing.ts';

/** Callers rest while so many of their messages have not arrived. */
const BACKLOG_MAX = 20_000;

/** Rows of a file, and stored messages for the reads, for each second of the measurement. */
const ROWS_PER_SECOND = 20_000;

/** A fresh cluster with a client, and the sizes of the load. */
export interface Scene {
  readonly stage: Stage;
  readonly urls: readonly string[];
  readonly sdk: typeof Sdk;
  readonly queen: Sdk.Queen;
  readonly payload: { readonly filling: string };
  readonly entities: number;
  readonly callers: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

/** One contestant. */
export interface Feature {
  /** The target for its rate divided by that of `beside`, by default a plain message. */
  readonly ratioMin?: number;
  readonly beside?: string;
  /** Resolves with its rate. */
  readonly measure: (scene: Scene) => Promise<number>;
}

type Call = (entity: string) => Promise<unknown>;

/** Counts what has arrived. */
type Arrive = (count?: number) => void;

/** Keeps the callers busy, and fails unless all that they have sent arrives. */
function arrivals(
  start: (scene: Scene, arrive: Arrive) => Call | Promise<Call>,
): Feature['measure'] {
  return async (scene) => {
    let [sent, arrived] = [0, 0];
    const call = await start(scene, (count = 1) => void (arrived += count));
    const rate = async (seconds: number): Promise<number> => {
      const [isOver, before] = [timeIsUp(seconds), arrived];
      const loop = async (): Promise<void> => {
        while (!isOver())
          await (sent - arrived > BACKLOG_MAX ? sleep(5) : call(`e${sent++ % scene.entities}`));
      };
      const elapsedMs = await timed(() => inParallel(scene.callers, loop));
      return ((arrived - before) * 1000) / elapsedMs;
    };
    await rate(scene.warmupSeconds);
    const measured = await rate(scene.seconds);
    await until('all messages to arrive', () => arrived >= sent, 120_000);
    return measured;
  };
}

/** For a call that is done when it returns. */
function calls(start: (scene: Scene) => Call | Promise<Call>): Feature['measure'] {
  return arrivals(async (scene, arrive) => {
    const call = await start(scene);
    return (entity) => call(entity).then(() => arrive());
  });
}

/** For work on a known number of messages. `start` is not timed. */
function bulk(
  start: (scene: Scene, count: number) => Promise<() => Promise<unknown>>,
): Feature['measure'] {
  return async (scene) => {
    const count = Math.ceil((ROWS_PER_SECOND * scene.seconds * 240) / scene.payload.filling.length);
    return (count * 1000) / (await timed(await start(scene, count)));
  };
}

function sender({ queen, payload }: Scene, options?: Sdk.SendOptions): Call {
  return (partition) => queen.queue('in').partition(partition).send(payload, options);
}

function worker({ queen, callers }: Scene, queue: string) {
  return queen.queue(queue).group('workers').subscriptionMode('all').concurrency(callers).each();
}

async function consume(scene: Scene, queue: string, arrive: Arrive): Promise<void> {
  await scene.queen.queue(queue).create();
  void worker(scene, queue).consume(() => arrive());
}

async function fill(scene: Scene, count: number): Promise<void> {
  const send = sender(scene);
  let sent = 0;
  await inParallel(scene.callers, async () => {
    while (sent < count) await send(`e${sent++ % scene.entities}`);
  });
}

async function work(scene: Scene, count: number, handle = (): void => {}): Promise<void> {
  const stop = new AbortController();
  let handled = 0;
  const handleAndCount = (): void => {
    if ((handled += 1) === count) stop.abort();
    handle();
  };
  await worker(scene, 'in').consume(handleAndCount, { signal: stop.signal });
}

/** Its client does not log each failure. */
function deadLetters(scene: Scene, count: number): Promise<void> {
  const logger = { info() {}, warn() {}, error() {} };
  const queen = new scene.sdk.Queen({ urls: scene.urls, handleSignals: false, logger });
  scene.stage.defer(() => queen.close());
  return work({ ...scene, queen }, count, () => {
    throw new scene.sdk.NonRetryableError('refused');
  });
}

function pushFile(
  name: string,
  head: string,
  row: (entity: string, filling: string) => string,
): Feature {
  const measure = bulk(async ({ stage, urls, payload, entities }, count) => {
    const file = join(stage.folder(), name);
    writeFileSync(
      file,
      head + times(count, (i) => row(`e${i % entities}`, payload.filling)).join('\n'),
    );
    const args = ['push', 'in', file, '--partition-key', 'entity', '--url', urls.join()];
    return async () => {
      const child = stage.spawn(process.execPath, [
        join(stage.checkout, 'scripts/queen-ts.mjs'),
        ...args,
      ]);
      const [code] = (await once(child, 'exit')) as [number];
      if (code !== 0) throw new Error(`queen-ts push has ended with ${code}`);
    };
  });
  return { beside: 'send', ratioMin: 0.7, measure };
}

/** By name. */
export const FEATURES: Readonly<Record<string, Feature>> = {
  message: {
    measure: arrivals((scene, arrive) => consume(scene, 'in', arrive).then(() => sender(scene))),
  },
  stream: {
    ratioMin: 0.4,
    measure: arrivals(async (scene, arrive) => {
      const { queen, sdk } = scene;
      await queen.queue('in').create();
      await consume(scene, 'out', arrive);
      await sdk.Stream.from(queen.queue('in'))
        .to(queen.queue('out'))
        .run({ queryId: 'copy', subscriptionMode: 'all' });
      return sender(scene);
    }),
  },
  transaction: {
    ratioMin: 0.5,
    measure: arrivals(async (scene, arrive) => {
      await consume(scene, 'in', arrive);
      return (entity) => {
        const transaction = scene.queen.transaction();
        transaction.kv.incr('counts', entity, 1, { forever: true });
        transaction.queue('in').partition(entity).send(scene.payload);
        return transaction.commit();
      };
    }),
  },
  ephemeral: {
    ratioMin: 1.5,
    measure: arrivals(({ queen, payload, stage }, arrive) => {
      const stop = new AbortController();
      stage.defer(() => stop.abort());
      const options = { batch: 1000, wait: true, commitOnDelivery: true, signal: stop.signal };
      const receive = async (): Promise<void> => {
        for (;;) arrive((await queen.ephemeral.pop('in', options)).messages.length);
      };
      receive().catch(() => {});
      return () => queen.ephemeral.send('in', payload);
    }),
  },
  request: {
    ratioMin: 0.5,
    measure: calls(({ queen, payload, callers }) => {
      void queen
        .queue('in')
        .concurrency(callers)
        .respond(() => 1);
      return (partition) => queen.queue('in').partition(partition).request(payload);
    }),
  },
  'kv-put': {
    ratioMin: 1,
    measure: calls(
      ({ queen, payload }) =>
        (key) =>
          queen.kv.put('rows', key, payload, { forever: true }),
    ),
  },
  'kv-get': {
    measure: calls(async ({ queen, payload }) => {
      await inParallel(200, (i) => queen.kv.put('rows', `e${i}`, payload, { forever: true }));
      return (key) => queen.kv.get('rows', `e${Number(key.slice(1)) % 200}`);
    }),
  },
  lock: {
    measure: calls(({ queen }) => async (name) => {
      const lock = queen.lock(name, { ttl: '30s' });
      if (!(await lock.acquire({ wait: true }))) throw new Error(`the lock ${name} is not free`);
      await lock.release();
    }),
  },
  task: {
    measure: calls(({ queen, sdk, payload, callers }) => {
      const task = sdk.task('one', { run: ({ filling }: Scene['payload']) => filling.length });
      void queen.work(task, { concurrency: callers });
      return () => queen.run(task, payload);
    }),
  },
  delayed: {
    measure: arrivals((scene, arrive) =>
      consume(scene, 'in', arrive).then(() => sender(scene, { delay: '100ms' })),
    ),
  },
  trace: {
    measure: arrivals((scene, arrive) => {
      void worker(scene, 'in').consume(async (message) => {
        const { error } = await message.trace({ data: { text: 'seen' } });
        if (error === undefined) arrive();
      });
      return sender(scene);
    }),
  },
  route: {
    measure: arrivals(async (scene, arrive) => {
      await scene.queen.queue('in').create();
      await scene.queen
        .queue('out')
        .config({ from: [{ queue: 'in' }] })
        .create();
      void worker(scene, 'out').consume(() => arrive());
      return sender(scene);
    }),
  },
  watch: {
    measure: arrivals(async (scene, arrive) => {
      const send = sender(scene);
      await scene.queen.queue('in').create();
      const follow = async (i: number): Promise<void> => {
        for await (const { type } of scene.queen.queue('in').partition(i).watch())
          if (type === 'message') arrive();
      };
      void inParallel(50, follow);
      return (entity) => send(String(Number(entity.slice(1)) % 50));
    }),
  },
  'dead-letter': {
    measure: bulk((scene, count) => fill(scene, count).then(() => () => deadLetters(scene, count))),
  },
  replay: {
    measure: bulk(async (scene, count) => {
      await fill(scene, count).then(() => deadLetters(scene, count));
      return () => scene.queen.deadLetters.redrive({ queue: 'in' }).then(() => work(scene, count));
    }),
  },
  seek: {
    measure: bulk(async (scene, count) => {
      await fill(scene, count).then(() => work(scene, count));
      const target = { timestamp: new Date(0) };
      return () =>
        scene.queen.admin.seekConsumerGroup('workers', 'in', target).then(() => work(scene, count));
    }),
  },
  search: {
    measure: bulk(async (scene, count) => {
      await fill(scene, count);
      return async () => {
        const { scanned } = await scene.queen.find.byText('absent', { queue: 'in' });
        if (scanned !== count) throw new Error(`the search has read ${scanned} of ${count}`);
      };
    }),
  },
  listing: {
    measure: async (scene) => {
      await fill(scene, scene.entities);
      const [isOver, startMs] = [timeIsUp(scene.seconds), performance.now()];
      let count = 0;
      for (let after: string | undefined; !isOver();) {
        const page = await scene.queen.admin.listPartitions('in', { after });
        [count, after] = [count + page.partitions.length, page.next ?? undefined];
      }
      return (count * 1000) / (performance.now() - startMs);
    },
  },
  send: { measure: bulk(async (scene, count) => () => fill(scene, count)) },
  'push-csv': pushFile('rows.csv', 'entity,filling\n', (entity, filling) => `${entity},${filling}`),
  'push-jsonl': pushFile('rows.jsonl', '', (entity, filling) =>
    JSON.stringify({ entity, filling }),
  ),
};
