// The outbox under a large backlog, a burst, many relays and faults of its database. The relays run in this process.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Queen } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import type { Relay } from '@queen-ts/client/outbox';
import { Client } from 'pg';
import { whole } from '../options.ts';
import { findPostgres, Postgres } from '../peers/postgres.ts';
import { SilentProxy } from '../peers/silent-proxy.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import type { Turn, Turns } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { inParallel, timed, until } from '../runner/timing.ts';

const DRAIN = 'rows sent (1/s)';
const INSERTS = 'inserts (1/s)';
const WRITERS = 4;

/** The partitions of a backlog, and the payload of each row. */
const PARTITIONS = 1000;
const PAYLOAD = `'{"text":"${'x'.repeat(100)}"}'`;

/** Each has the SQL for the partition of row `i` of a burst in the queue `burst`, and the place of the row behind it. */
const BURSTS = [
  [`'p' || i % ${PARTITIONS}`, 'other', 'p'],
  [`'acme/' || i % ${PARTITIONS}`, 'burst', 'zenith/1'],
] as const;

const outbox = new Outbox();

export const benchmark = defineBenchmark({
  what: 'the outbox under a backlog, a burst, many relays and a failover; it needs PostgreSQL',
  options: {
    backlog: whole(5_000_000, 'rows of the large backlog', 2000),
    rows: whole(50_000, 'rows of the small backlog and of a burst, and rows sent in a round', 2000),
    relays: whole(50, 'relays beside the inserts, at most 80', 2),
    seconds: whole(5, 'seconds of inserts in a round'),
  },
  quick: '--backlog=20000 --rows=5000 --relays=3 --seconds=1',
  isInProcess: true,
  check: ({ relays, backlog, rows }) => {
    if (relays > 80) throw new Error('--relays: PostgreSQL has connections for at most 80');
    if (backlog < rows) throw new Error('--backlog must be at least --rows');
  },
  measure: async (run, { backlog, rows, relays, seconds }) => {
    await run.turns({}, (stage) =>
      drains(stage, { 'large backlog': backlog, 'small backlog': rows }, rows),
    );
    run.ratio(DRAIN, ['large backlog', 'small backlog'], atLeast(0.8));
    await run.turns({}, (stage) => bursts(stage, rows));
    await run.turns({ seconds }, (stage) => inserts(stage, relays));
    run.ratio(INSERTS, [`${relays} relays`, 'one relay'], atLeast(0.9));
    await run.fresh({ 'silent connection': afterSilence, failover: afterFailover });
  },
});

/** A broker, and a server on which `table()` makes a database with an outbox. */
async function start(stage: Stage) {
  const [postgres, node] = [await Postgres.create(), await stage.node()];
  stage.defer(() => postgres.close());
  const logger = { info() {}, warn() {}, error() {} };
  const queen = new Queen({ url: node.url, handleSignals: false, logger });
  stage.defer(() => queen.close());
  const table = async () => {
    const database = await postgres.database();
    const client = await connect(stage, database);
    await outbox.install(client);
    return { database, client };
  };
  return { postgres, queen, table };
}

async function connect(stage: Stage, database: string): Promise<Client> {
  const client = new Client(database).on('error', () => {});
  await client.connect();
  stage.defer(() => client.end());
  return client;
}

function fill(
  client: Client,
  count: number,
  queue: string,
  partition = `'p' || i % ${PARTITIONS}`,
): Promise<unknown> {
  return client.query(`INSERT INTO queen_outbox.queen_outbox (queue, partition, payload)
    SELECT '${queue}', ${partition}, ${PAYLOAD} FROM generate_series(1, ${count}) i`);
}

function sentBy(relay: Relay): number {
  return Number(/^queen_outbox_sent_total (\d+)/m.exec(relay.metrics())![1]);
}

/** Each round sends `rows` from a table that has been filled up to its backlog again. */
async function drains(
  stage: Stage,
  backlogs: Record<string, number>,
  rows: number,
): Promise<Turns> {
  const { queen, table } = await start(stage);
  const turns: Turns = {};
  for (const [name, backlog] of Object.entries(backlogs)) {
    const { database, client } = await table();
    await fill(client, backlog, 'drained');
    // What loading the table leaves to do would fall into the rounds of both contestants.
    for (const sql of ['VACUUM ANALYZE queen_outbox.queen_outbox', 'CHECKPOINT'])
      await client.query(sql);
    turns[name] = async () => {
      const relay = await outbox.relay({ queen, database });
      const ms = await timed(() => until('the relay', () => sentBy(relay) >= rows));
      const rate = (sentBy(relay) * 1000) / ms;
      await relay.close();
      await fill(client, sentBy(relay), 'drained');
      return { [DRAIN]: rate };
    };
  }
  return turns;
}

/** The time from the commit of a row behind a burst until it has left the table. */
async function bursts(stage: Stage, rows: number): Promise<Turns> {
  const { queen, table } = await start(stage);
  const { database, client } = await table();
  await outbox.relay({ queen, database });
  const isEmpty = async (condition: string): Promise<boolean> =>
    (
      await client.query(
        `SELECT FROM queen_outbox.queen_outbox WHERE ${condition} ORDER BY id LIMIT 1`,
      )
    ).rowCount === 0;
  const turnOf =
    ([partitions, queue, partition]: (typeof BURSTS)[number]): Turn =>
    async () => {
      await fill(client, rows, 'burst', partitions);
      await outbox.send(client, queue, 0, { partition });
      const [{ id }] = (await client.query('SELECT lastval() AS id')).rows;
      const ms = await timed(() => until('the row', () => isEmpty(`id = ${id}`)));
      await until('the burst', () => isEmpty('true'));
      return { 'wait behind a burst (s)': [ms / 1000, atMost(1)] };
    };
  return { 'another queue': turnOf(BURSTS[0]), 'another key': turnOf(BURSTS[1]) };
}

/** `pgbench` commits one row at a time, as fast as it can. */
async function inserts(stage: Stage, relayCount: number): Promise<Turns> {
  const { queen, table } = await start(stage);
  const { database } = await table();
  const script = join(stage.folder(), 'insert.sql');
  writeFileSync(
    script,
    `INSERT INTO queen_outbox.queen_outbox (queue, partition, payload) VALUES ('inserted', :client_id, '0')`,
  );
  const turnOf =
    (count: number): Turn =>
    async (seconds) => {
      const relays = await inParallel(count, () => outbox.relay({ queen, database }));
      const args = ['-n', '-f', script, '-c', String(WRITERS), '-T', String(seconds), database];
      const { stdout } = await promisify(execFile)(join(findPostgres(), 'pgbench'), args);
      await until('the relay', async () => (await outbox.status(database)).pending === 0);
      await Promise.all(relays.map((it) => it.close()));
      return { [INSERTS]: Number(/tps = ([\d.]+)/.exec(stdout)![1]) };
    };
  return { [`${relayCount} relays`]: turnOf(relayCount), 'one relay': turnOf(1) };
}

async function afterSilence(stage: Stage): Promise<Values> {
  const { postgres, queen, table } = await start(stage);
  const { database, client } = await table();
  using proxy = await SilentProxy.open(postgres.port);
  const url = database.replace(`:${postgres.port}/`, `:${proxy.port}/`);
  return await pauseOf({ queen, url, client }, async () => (proxy.silence(), client));
}

/** The primary is killed, and its synchronous replica is promoted at once. The relays' URL has both hosts. */
async function afterFailover(stage: Stage): Promise<Values> {
  const { postgres, queen, table } = await start(stage);
  const { database, client } = await table();
  const replica = await postgres.replica();
  stage.defer(() => replica.close());
  const url = database.replace(
    `:${postgres.port}/`,
    `:${postgres.port},127.0.0.1:${replica.port}/`,
  );
  return pauseOf({ queen, url, client }, async () => {
    await postgres.crash();
    await replica.promote();
    return connect(stage, database.replace(`:${postgres.port}/`, `:${replica.port}/`));
  });
}

/** The time from the start of a fault until one of two relays has sent a row that was added after it. */
async function pauseOf(
  { queen, url, client }: { queen: Queen; url: string; client: Client },
  fault: () => Promise<Client>,
): Promise<Values> {
  const relays = await inParallel(2, () => outbox.relay({ queen, database: url }));
  const send = async (writer: Client): Promise<void> => {
    await outbox.send(writer, 'paused', 0);
    await until(
      'the row',
      async () => (await writer.query('TABLE queen_outbox.queen_outbox')).rowCount === 0,
    );
  };
  await send(client);
  // The fault meets any moment of the relays' one-second cycle.
  await delay(1000 * Math.random());
  const ms = await timed(async () => send(await fault()));
  await Promise.all(relays.map((it) => it.close()));
  return { 'sending again (s)': [ms / 1000, atMost(10)] };
}
