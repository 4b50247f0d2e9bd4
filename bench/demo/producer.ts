// Pushes one generation of flights. Each partition belongs to one connection, which sends a batch
// only after the last was answered: that is what makes a push order to verify.

import { QueenError } from '@queen-ts/client';
import type { PushResult as ItemResult, Queen } from '@queen-ts/client';
import { transactionIdOf } from './flights.ts';
import type { Flight } from './flights.ts';
import type { Latencies } from './latencies.ts';

const CONNECTIONS = 4;
const BATCH_MESSAGES = 200;

/** What the broker answered to the pushes. */
export interface PushResult {
  /** Offset of each flight by position; -1 where the broker did not queue it. */
  readonly offsets: Float64Array;
  readonly partitions: number;
  readonly requests: number;
  /** Verdicts `duplicate`: the broker knew the id already. */
  readonly duplicates: number;
  /** Verdicts `error`. */
  readonly errors: number;
  /** Offsets that did not follow the one before in their partition. */
  readonly gaps: number;
  readonly elapsedMs: number;
}

/** What a producer works with. */
export interface ProducerOptions {
  /** Each connection is a client of its own, because the calls of one client share requests. */
  readonly connect: () => Queen;
  readonly queue: string;
  readonly generation: number;
  readonly flights: readonly Flight[];
  readonly latencies: Latencies;
  /** Called after each answered batch. */
  readonly onPushed: (messages: number) => void;
}

/** Pushes all flights and returns once every batch is answered. */
export async function produce(options: ProducerOptions): Promise<PushResult> {
  const { flights } = options;
  const offsets = new Float64Array(flights.length).fill(-1);
  const counts = { requests: 0, duplicates: 0, errors: 0 };
  const startMs = performance.now();
  await Promise.all(
    spreadOverConnections(flights).map(async (lane) => {
      await using client = options.connect();
      for (let from = 0; from < lane.length; from += BATCH_MESSAGES) {
        const batch = lane.slice(from, from + BATCH_MESSAGES);
        const verdicts = await options.latencies.measure(() => push(client, batch, options));
        counts.requests += 1;
        batch.forEach((flight, i) => {
          const verdict = verdicts[i];
          if (verdict?.status === 'queued') offsets[flight.position] = verdict.offset ?? -1;
          else if (verdict?.status === 'duplicate') counts.duplicates += 1;
          else counts.errors += 1;
        });
        options.onPushed(batch.length);
      }
    }),
  );
  const elapsedMs = performance.now() - startMs;
  return { ...counts, ...checkOffsets(flights, offsets), offsets, elapsedMs };
}

/** Resolves with one result per flight, also when the broker refused some of them. */
async function push(
  client: Queen,
  batch: readonly Flight[],
  { queue, generation }: ProducerOptions,
): Promise<readonly ItemResult[]> {
  const items = batch.map(({ record, partition, position }) => ({
    data: record,
    partition,
    transactionId: transactionIdOf(generation, position),
  }));
  try {
    return await client.queue(queue).push(items);
  } catch (error) {
    if (error instanceof QueenError && error.results) return error.results as ItemResult[];
    throw error;
  }
}

/** Splits flights by partition; each lane keeps the order of the data set. */
function spreadOverConnections(flights: readonly Flight[]): readonly Flight[][] {
  const lanes: Flight[][] = Array.from({ length: CONNECTIONS }, () => []);
  const laneOf = new Map<string, Flight[]>();
  for (const flight of flights) {
    let lane = laneOf.get(flight.partition);
    if (lane === undefined) {
      lane = lanes[laneOf.size % CONNECTIONS] ?? [];
      laneOf.set(flight.partition, lane);
    }
    lane.push(flight);
  }
  return lanes;
}

/** Counts partitions, and offsets that do not follow the one before. */
function checkOffsets(
  flights: readonly Flight[],
  offsets: Float64Array,
): { readonly partitions: number; readonly gaps: number } {
  const last = new Map<string, number>();
  let gaps = 0;
  for (const { position, partition } of flights) {
    const offset = offsets[position] ?? -1;
    if (offset === -1) continue;
    const previous = last.get(partition);
    if (previous !== undefined && offset !== previous + 1) gaps += 1;
    last.set(partition, offset);
  }
  return { partitions: last.size, gaps };
}
