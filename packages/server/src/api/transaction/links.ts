// Turns the links of a command into pushes. It runs on the core thread of the node that received the request, which has
// both the stored messages and the keys to decrypt them.

import type { RequestOptions } from '@queen-ts/cluster';
import type { EngineView, FetchedEntry, Read } from '@queen-ts/engine';
import { readLinkSources, withOriginals } from '@queen-ts/engine';
import {
  BrokerError,
  callerOfAccess,
  openPayload,
  queueOfItems,
  StoredMessages,
  withLinkedMessages,
} from '@queen-ts/protocol';
import type { CommandOf, LinkedMessage, Outcome } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { paced } from '../../system/paced.ts';
import { ScopedBroker } from '../tenancy/scoped-broker.ts';

/** What the headers with the origins add to each message, at most. */
const ORIGIN_BYTES = 8192;

type Sources = readonly (FetchedEntry | undefined)[];

/**
 * Submits a command whose push has links. A link without a message is sent as it is: the leader first looks for the
 * outcome of an earlier attempt, and only then reports that the source is gone.
 */
export async function submitWithLinks(
  edge: Edge,
  command: CommandOf<'transaction' | 'streamCycle'>,
  options: RequestOptions,
): Promise<Outcome> {
  // A worker thread's command brings its access. On the core thread, `edge` is limited already.
  const { access } = command;
  const broker = access === undefined ? edge.broker : new ScopedBroker(edge.broker, access);
  const encryption =
    access === undefined ? edge.encryption : edge.encryption.scopedTo(broker, access.tenant);
  const caller = edge.caller ?? callerOfAccess(access);
  const links = command.push!.links!;
  const read = <T>(from: 'node' | 'leader', query: (view: EngineView) => Read<T>): Promise<T> =>
    broker.read(query, { from, caller, deadlineUs: options.deadlineUs });
  const findSources = (view: EngineView): Read<Sources> => readLinkSources(view, links);
  let sources = await read('node', findSources);
  if (sources.includes(undefined)) sources = await read('leader', findSources);
  const bytes = sources.reduce((sum, it) => sum + (it?.storedBytes ?? 0), 0);
  const { bodyBytesMax, headerLimits } = edge.config;
  if (bytes > bodyBytesMax) {
    throw new BrokerError(
      'too_large',
      `the linked messages must total at most ${bodyBytesMax} bytes: link fewer at a time`,
    );
  }
  const reservation = edge.pushBudget.open(caller);
  try {
    await reservation.widen(Math.min(bytes + links.length * ORIGIN_BYTES, bodyBytesMax));
    const stored = new StoredMessages(broker.payloads);
    const open = function* (): Generator<undefined, (LinkedMessage | undefined)[]> {
      const found = sources.map((): LinkedMessage | undefined => undefined);
      // In this order, each block is opened once and read from front to back.
      const numberOf = (i: number): number => sources[i]?.number ?? 0;
      const order = [...links.keys()].sort(
        (a, b) => numberOf(a) - numberOf(b) || links[a]!.offset - links[b]!.offset,
      );
      for (const i of order) {
        const source = sources[i];
        const record = source && stored.read(source.spans[0]!, source.number);
        const message = record?.lost ? undefined : record;
        // The stored bytes are only lent.
        const payload =
          source && message && Uint8Array.from(openPayload(message, source, encryption.opener));
        found[i] = payload && {
          ...source,
          message: { ...message, payload, headers: Uint8Array.from(message.headers) },
        };
        yield;
      }
      return found;
    };
    const found = await paced(edge.clock, open());
    const filled = withLinkedMessages(command.push!, found, headerLimits);
    const push = await read('node', (view) => withOriginals(view, filled, found));
    // What was encrypted stays so, whatever the options of its new queue.
    const queueOf = queueOfItems(push);
    const sealed = links.flatMap(({ position }, i) =>
      found[i]?.message.isEncrypted ? push.queues[queueOf[position]!]! : [],
    );
    return await encryption.submit({ ...command, push }, options, new Set(sealed));
  } finally {
    reservation.release();
  }
}
