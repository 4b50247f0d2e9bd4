// The same work done by BullMQ on a Redis that syncs every write: jobs are added in bulk, worked on by doing
// nothing, and removed when they are complete.

import { Queue, Worker } from 'bullmq';
import { batchMaker } from './messages.ts';
import type { Peer } from './peer.ts';
import { startRedis } from './redis-server.ts';

/** Jobs that one worker has under way. */
const CONCURRENCY = 100;

/** Starts a Redis; every load gets a queue of its own. */
export async function startBullMq(path: string): Promise<Peer> {
  const { port, pid, end } = await startRedis(path);
  const connection = { host: '127.0.0.1', port };
  let loads = 0;
  return {
    pids: [pid],
    end,
    queues: (load) => {
      loads += 1;
      const name = `load${loads}`;
      const nextBatch = batchMaker(load);
      const opts = { removeOnComplete: true };
      const jobs = (): Parameters<Queue['addBulk']>[0] =>
        nextBatch().map(({ payload }) => ({ name: 'j', data: payload, opts }));
      return Promise.resolve({
        producer: async () => {
          const queue = new Queue(name, { connection });
          await queue.waitUntilReady();
          return {
            push: async () => void (await queue.addBulk(jobs())),
            close: () => queue.close(),
          };
        },
        consumer: async (_, onAcked) => {
          const options = { connection, concurrency: CONCURRENCY };
          const worker = new Worker(name, () => Promise.resolve(), options);
          worker.on('completed', () => onAcked(1));
          await worker.waitUntilReady();
          return { close: () => worker.close(true) };
        },
      });
    },
  };
}
