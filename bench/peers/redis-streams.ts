// The same work done by Redis Streams: pushes to one stream in a pipeline (XADD), reads by a group (XREADGROUP),
// acks (XACK). The client is hand-written, as our load generator's is: ioredis costs clearly more CPU per
// pipelined message, which would lower Redis' figures on a machine that it shares with its clients.

import { batchMaker } from './messages.ts';
import type { Peer, PeerConsumer, PeerLoad, PeerProducer } from './peer.ts';
import { startRedis } from './redis-server.ts';
import { command, RedisConnection } from './resp.ts';
import type { Reply } from './resp.ts';

const GROUP = 'g0';
const READ_WAIT_MS = 200;
/** Most messages a read. */
const READ_MAX = 1000;

/** Starts a Redis; every load gets `streams` streams of its own. */
export async function startRedisStreams(path: string, streams: number): Promise<Peer> {
  const { port, pid, end } = await startRedis(path);
  let loads = 0;
  return {
    pids: [pid],
    end,
    queues: async (load) => {
      loads += 1;
      const names = Array.from({ length: streams }, (_, i) => `load${loads}-${i}`);
      const setup = new RedisConnection(port);
      const groups = names.map((name) => command('XGROUP', 'CREATE', name, GROUP, '0', 'MKSTREAM'));
      await setup.send(groups.join(''), groups.length);
      setup.close();
      // Nothing in Redis spreads streams: each client has its own, or shares one if there are too few.
      const share = (of: number, position: number): readonly string[] => {
        const own = names.filter((_, i) => i % of === position);
        return own.length === 0 ? [names[position % streams]!] : own;
      };
      return {
        producer: (i) =>
          Promise.resolve(
            producer(port, load.shape === 'entity' ? names : share(load.producers, i), load),
          ),
        consumer: (i, onAcked) =>
          Promise.resolve(
            consumer(port, { names: share(load.consumers, i), name: `c${i}`, onAcked }),
          ),
      };
    },
  };
}

/** The events of an entity go to one stream, which keeps their order. */
function producer(port: number, names: readonly string[], load: PeerLoad): PeerProducer {
  const connection = new RedisConnection(port);
  const nextBatch = batchMaker(load);
  let turn = 0;
  const commands = (): string => {
    const messages = nextBatch();
    if (load.shape === 'batch') {
      const name = names[turn++ % names.length]!;
      return command('XADD', name, '*', 'd', messages[0]!.payload).repeat(load.batch);
    }
    const adds = messages.map(({ entity = 0, payload }) =>
      command('XADD', names[entity % names.length]!, '*', 'e', `${entity}`, 'd', payload),
    );
    return adds.join('');
  };
  return {
    push: async () => void (await connection.send(commands(), load.batch)),
    close: () => Promise.resolve(connection.close()),
  };
}

function consumer(
  port: number,
  {
    names,
    name,
    onAcked,
  }: {
    readonly names: readonly string[];
    readonly name: string;
    readonly onAcked: (count: number) => void;
  },
): PeerConsumer {
  const connection = new RedisConnection(port);
  const after = names.map(() => '>');
  const options = `COUNT ${READ_MAX} BLOCK ${READ_WAIT_MS} STREAMS`.split(' ');
  const read = command('XREADGROUP', 'GROUP', GROUP, name, ...options, ...names, ...after);
  let isClosing = false;
  const consume = async (): Promise<void> => {
    while (!isClosing) {
      const [streams] = await connection.send(read, 1);
      if (!isArray(streams)) continue;
      let messages = 0;
      const acks = streams.map((stream) => {
        const [key, entries] = stream as readonly [Buffer, readonly (readonly [Buffer])[]];
        messages += entries.length;
        return command('XACK', key.toString(), GROUP, ...entries.map(([id]) => id.toString()));
      });
      await connection.send(acks.join(''), acks.length);
      onAcked(messages);
    }
    connection.close();
  };
  const consuming = consume();
  return {
    close: () => {
      isClosing = true;
      return consuming;
    },
  };
}

function isArray(reply: Reply | undefined): reply is readonly Reply[] {
  return Array.isArray(reply);
}
