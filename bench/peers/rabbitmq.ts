// The same work done by RabbitMQ's quorum queues, which sync every write: pushes wait for their confirms, acks cover
// all that came at once.

import { connect } from 'amqplib';
import type { ChannelModel } from 'amqplib';
import { batchMaker } from './messages.ts';
import type { Peer, PeerConsumer, PeerLoad, PeerProducer } from './peer.ts';
import { startRabbitNodes } from './rabbitmq-nodes.ts';
import type { RabbitPrograms } from './rabbitmq-nodes.ts';

/** Messages that a consumer may have without having acked them. */
const PREFETCH = 1000;

/** Starts some nodes; every load gets `queueCount` queues of its own, with a member on every node. */
export async function startRabbitMq(
  programs: RabbitPrograms,
  nodeCount: number,
  queueCount: number,
): Promise<Peer> {
  const { ports, pids, end } = await startRabbitNodes(programs, nodeCount);
  const dial = (i: number): Promise<ChannelModel> =>
    connect(`amqp://127.0.0.1:${ports[i % ports.length]}`, { noDelay: true });
  let loads = 0;
  return {
    pids,
    end,
    queues: async (load) => {
      loads += 1;
      const names = Array.from({ length: queueCount }, (_, i) => `load${loads}-${i}`);
      await declare(dial, { names, nodeCount });
      const nameOf = (i: number): string => names[i % queueCount]!;
      return {
        producer: async (i) => producer(await dial(i), { nameOf, position: i, load }),
        consumer: async (i, onAcked) => consumer(await dial(i), nameOf(i), onAcked),
      };
    },
  };
}

/** Spreads the leaders of the queues over the nodes. Throws when the nodes do not know each other's queues. */
async function declare(
  dial: (i: number) => Promise<ChannelModel>,
  { names, nodeCount }: { readonly names: readonly string[]; readonly nodeCount: number },
): Promise<void> {
  const quorum = { 'x-queue-type': 'quorum', 'x-quorum-initial-group-size': nodeCount };
  for (const [i, name] of names.entries()) {
    const connection = await dial(i);
    const channel = await connection.createChannel();
    await channel.assertQueue(name, { durable: true, arguments: quorum });
    await channel.checkQueue(names[0]!);
    await connection.close();
  }
}

/** The events of an entity go to one queue, which keeps their order. */
async function producer(
  connection: ChannelModel,
  {
    nameOf,
    position,
    load,
  }: { readonly nameOf: (i: number) => string; readonly position: number; readonly load: PeerLoad },
): Promise<PeerProducer> {
  const channel = await connection.createConfirmChannel();
  const nextBatch = batchMaker(load);
  const letters = Buffer.alloc(load.size, 'x');
  return {
    push: async () => {
      for (const { entity, payload } of nextBatch()) {
        const content = entity === undefined ? letters : Buffer.from(payload);
        channel.sendToQueue(nameOf(entity ?? position), content, { persistent: true });
      }
      await channel.waitForConfirms();
    },
    close: () => connection.close(),
  };
}

async function consumer(
  connection: ChannelModel,
  name: string,
  onAcked: (count: number) => void,
): Promise<PeerConsumer> {
  const channel = await connection.createChannel();
  await channel.prefetch(PREFETCH);
  let waiting = 0;
  let isClosing = false;
  await channel.consume(name, (message) => {
    if (message === null) return;
    waiting += 1;
    if (waiting > 1) return;
    // By then everything that came in one piece is here; the last one acks the others.
    setImmediate(() => {
      if (isClosing) return;
      onAcked(waiting);
      waiting = 0;
      channel.ackAll();
    });
  });
  return {
    close: () => {
      isClosing = true;
      return connection.close();
    },
  };
}
