// The outbox beside the SDK's direct pushes, with one message for each of many entities. The relay's rate is that of
// draining a filled table. Latency runs from the return of COMMIT, or from the call of `send()`, to the handler.

import { setTimeout as delay } from 'node:timers/promises';
import { Queen } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import { Client } from 'pg';
import { whole } from '../options.ts';
import { batchMaker } from '../peers/peer.ts';
import { Postgres } from '../peers/postgres.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn } from '../runner/loads.ts';
import type { Turns } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { percentile } from '../runner/statistics.ts';
import { inParallel, timed, times, until } from '../runner/timing.ts';

const RATE = 'messages stored (1/s)';
const P50 = 'time to delivery p50 (ms)';
const INSERT = `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload) SELECT 'relayed', * FROM unnest($1::text[], $2::json[])`;

export const benchmark = defineBenchmark({
  what: "the outbox's rate and latency beside direct pushes; it needs PostgreSQL",
  options: {
    messages: whole(100_000, 'messages of a round', 1000),
    samples: whole(300, 'single messages of a round'),
  },
  quick: '--messages=1000 --samples=10',
  isInProcess: true,
  measure: async (run, { messages, samples }) => {
    await run.turns({}, (stage) => start(stage, messages, samples));
    run.ratio(RATE, ['outbox', 'direct'], atLeast(0.5));
    run.ratio(P50, ['outbox', 'direct'], atMost(3));
  },
});

async function start(stage: Stage, messages: number, samples: number): Promise<Turns> {
  const postgres = await Postgres.create();
  stage.defer(() => postgres.close());
  const [database, node] = [await postgres.database(), await stage.node()];
  const queen = new Queen({ url: node.url, handleSignals: false });
  const [client, outbox] = [new Client(database), new Outbox()];
  await client.connect();
  stage.defer(() => Promise.all([queen.close(), client.end()]));
  await outbox.install(client);
  const load = loadOn([node], '--shape=entity');
  const nextBatch = batchMaker(load);
  const batches = times(Math.ceil(messages / load.batch), () =>
    nextBatch().map(({ entity, payload }) => ({
      partition: `p${entity}`,
      payload,
      data: JSON.parse(payload) as unknown,
    })),
  );
  const count = batches.length * load.batch;
  const rateOf = async (work: () => Promise<unknown>): Promise<number> =>
    (count * 1000) / (await timed(work));
  const latency = latencyMeter(queen, samples);
  let relayed = 0;
  return {
    direct: async () => {
      const left = batches.values();
      const push = async (): Promise<void> => {
        for (const batch of left)
          await Promise.all(
            batch.map(({ data, partition }) => queen.queue('direct').send(data, { partition })),
          );
      };
      const rate = await rateOf(() => inParallel(load.producers, push));
      const send = async (begin: () => void): Promise<void> => {
        begin();
        await queen.queue('single').send(0);
      };
      return { [RATE]: rate, ...(await latency(send)) };
    },
    outbox: async () => {
      const inserted = await rateOf(async () => {
        for (const batch of batches)
          await client.query(INSERT, [
            batch.map((it) => it.partition),
            batch.map((it) => it.payload),
          ]);
      });
      await using relay = await outbox.relay({ queen, database });
      const rate = await rateOf(() =>
        until('the relay', () => relay.metrics().includes(`sent_total ${count}\n`)),
      );
      const { pending } = await queen.admin.getQueueDepth('relayed');
      if (pending !== (relayed += count))
        throw new Error(`${pending} of ${relayed} messages are stored`);
      const send = (begin: () => void): Promise<void> =>
        outbox.send(client, 'single', 0).then(begin);
      return {
        [RATE]: rate,
        'rows inserted by one connection (1/s)': inserted,
        ...(await latency(send)),
      };
    },
  };
}

/** Returns a function that times single messages. `send` calls `begin` when the time starts. */
function latencyMeter(
  queen: Queen,
  samples: number,
): (send: (begin: () => void) => Promise<void>) => Promise<Values> {
  let delivery = Promise.withResolvers<number>();
  void queen
    .queue('single')
    .group('g')
    .each()
    .consume(() => delivery.resolve(performance.now()));
  return async (send) => {
    const elapsedMs: number[] = [];
    while (elapsedMs.length < samples) {
      await delay(10);
      delivery = Promise.withResolvers();
      let startMs = 0;
      await send(() => (startMs = performance.now()));
      elapsedMs.push((await delivery.promise) - startMs);
    }
    return {
      [P50]: percentile(elapsedMs, 50),
      'time to delivery p99 (ms)': percentile(elapsedMs, 99),
    };
  };
}
