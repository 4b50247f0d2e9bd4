// The features of the SDK. A message counts when it reaches its handler.

import type * as Sdk from '@queen-ts/client';
import { inParallel, timeIsUp } from '../runner/timing.ts';
import { arrivals, bulk, calls } from './scene.ts';
import type { Arrive, Call, Features, Scene } from './scene.ts';

function sender({ queen, payload }: Scene, options?: Sdk.SendOptions): Call {
  return (partition) => queen.queue('in').partition(partition).send(payload, options);
}

function worker({ queen, callers }: Scene, queue: string) {
  return queen.queue(queue).group('workers').subscriptionMode('all').concurrency(callers).each();
}

/** Starts the workers of a queue. */
export async function consume(scene: Scene, queue: string, arrive: Arrive): Promise<void> {
  await scene.queen.queue(queue).create();
  void worker(scene, queue).consume(() => arrive());
}

/** Sends `count` messages to the queue `in`. */
export async function fill(scene: Scene, count: number): Promise<void> {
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

/** Fails `count` messages of that queue. Its client does not log each failure. */
export function deadLetters(scene: Scene, count: number): Promise<void> {
  const logger = { info() {}, warn() {}, error() {} };
  const queen = new scene.sdk.Queen({ urls: scene.urls, handleSignals: false, logger });
  scene.stage.defer(() => queen.close());
  return work({ ...scene, queen }, count, () => {
    throw new scene.sdk.NonRetryableError('refused');
  });
}

/** `message` and `send` are what most others are compared with. */
export const SDK: Features = {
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
};
