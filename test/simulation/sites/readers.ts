// A feed reader, a watcher and a Kafka consumer of one partition. Each keeps its position across the change of site.

import { formatUuid } from '@queen-ts/base';
import {
  epochEnd,
  epochOf,
  needsLeader,
  readFeed,
  readLane,
  readWatched,
  topicOf,
} from '@queen-ts/engine';
import { recordsOf } from '@queen-ts/engine/testing';
import { BrokerError, NO_OPENER, renderEvents } from '@queen-ts/protocol';
import type { Serve } from './site.ts';

export const PLACE = { queue: 'events', partition: 'p' } as const;

/** What one request gives a reader. */
export interface Page {
  readonly position: unknown;
  readonly values: readonly number[];
  /** Set if the reader is told to go back: how many of its messages it keeps. */
  readonly kept?: number | undefined;
}

const yes = () => true;
const textOf = (pieces) => pieces.map((it) => Buffer.from(it).toString()).join('');
const valuesIn = (text) => [...text.matchAll(/\[(\d+),"x*"\]/g)].map(([, it]) => Number(it));

const FEED = {
  sinceUs: 0,
  key: '',
  hasQueue: (name) => name === PLACE.queue,
  inShard: yes,
  matches: yes,
  maxRecords: 20,
  maxBytes: 1e6,
  opener: NO_OPENER,
};

/** The next request of each kind of reader. Without a position, it begins at the start. */
export const READERS = {
  feed:
    (position = { from: 1 }): Serve<Page> =>
    async (broker, deadlineUs) => {
      const read = (from) =>
        broker
          .read((view) => readFeed(view, { ...FEED, ...position }), { from, deadlineUs })
          .catch((error) => (error.code === 'feed_reset' ? undefined : Promise.reject(error)));
      const page = (await read('node')) ?? (await read('leader'));
      if (page === undefined) return { position: undefined, values: [], kept: 0 };
      const next = { from: page.next, clusterId: formatUuid(page.clusterId) };
      return { position: next, values: valuesIn(textOf(page.entries)) };
    },

  watch:
    (position = { log: '', offset: 0 }): Serve<Page> =>
    async (broker, deadlineUs) => {
      const read = (from) =>
        broker.read((view) => readWatched(view, { ...PLACE, ...position }, 2048), {
          from,
          deadlineUs,
        });
      let page = await read('node');
      if (needsLeader(position, page)) page = await read('leader');
      const { payloads, calendar } = broker;
      const text = Array.from(
        renderEvents(page, { payloads, calendar, opener: NO_OPENER }),
        textOf,
      );
      return {
        position: { log: page.log, offset: page.to },
        values: valuesIn(text.join('')),
        kept: page.isReset ? 0 : undefined,
      };
    },

  /** As KIP-320 has it: the consumer ignores an older epoch, and validates its offset at a newer one. */
  kafka:
    ({ epoch, offset } = { epoch: 0, offset: 0 }): Serve<Page> =>
    async (broker, deadlineUs) => {
      const fetched = await broker.read(
        function* (view) {
          const topic = topicOf(view, PLACE.queue);
          if (topic === undefined || epochOf(view.state) < epoch)
            throw new BrokerError('retry', 'an older epoch');
          if (epochOf(view.state) > epoch) return undefined;
          return yield* readLane(view, topic, {
            lane: 0,
            offset,
            bytesMax: Infinity,
            countMax: 20,
          });
        },
        { from: 'node', deadlineUs },
      );
      if (fetched !== undefined) {
        const records = fetched.slices.flatMap((slice) => recordsOf(broker.payloads, slice));
        const values = records.flatMap(({ text }) => valuesIn(text));
        return { position: { epoch, offset: offset + values.length }, values };
      }
      return broker.read(
        function* (view) {
          const end = yield* epochEnd(view, topicOf(view, PLACE.queue)!, 0, epoch);
          const position = { epoch: epochOf(view.state), offset: Math.min(offset, end) };
          return { position, values: [], kept: end < offset ? end : undefined };
        },
        { from: 'leader', deadlineUs },
      );
    },
};
