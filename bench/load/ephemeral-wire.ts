// Requests to ephemeral queues. A push goes to one partition, and a pop takes from any.

import { partitionName } from './message.ts';
import type { ReceivedMessage } from './message.ts';
import { settlementBodies } from './settlement.ts';
import type { Wire } from './wire.ts';

const OK = 200;
const EMPTY_END = Buffer.from('"messages":[]}');

/** Builds the requests for ephemeral queues. */
export const EPHEMERAL: Wire = {
  pushPath: '/api/v1/ephemeral/push',
  pushBody: (load, queue, messages) => {
    const partition = partitionName(load, messages[0]!.position);
    const texts = messages.map(({ payload }) => `{"payload":${payload}}`);
    return `{"queue":"${queue}","partition":"${partition}","messages":[${texts.join(',')}]}`;
  },
  isPushRefused: (body) => body.includes('"status":"error"'),
  popPath: ({ load, queue, group }, waitMs) => {
    const query = `batch=${load.popBatch}&wait=true&timeout=${waitMs}`;
    return `/api/v1/ephemeral/pop?queue=${queue}&group=g${group}&${query}`;
  },
  isEmpty: ({ status, body }) =>
    status === OK && body.subarray(-EMPTY_END.length).equals(EMPTY_END),
  deliveryOf: (body, { load, queue, group }) => {
    const { messages } = JSON.parse(body.toString()) as {
      readonly messages: readonly {
        readonly id: string;
        readonly partition: string;
        readonly payload: ReceivedMessage['data'];
      }[];
    };
    const acks = messages.map(({ id }) => `{"id":"${id}"}`);
    const place = `"queue":"${queue}","group":"g${group}"`;
    return {
      messages: messages.map(({ partition, payload: data }) => ({ partition, data })),
      settlement: {
        path: '/api/v1/ephemeral/ack',
        bodies: settlementBodies(load, acks, (some) => `{${place},"acks":[${some}]}`),
      },
    };
  },
  isRefused: (body) => body.includes('"outcome":"stale"') || body.includes('"outcome":"unknown"'),
};
