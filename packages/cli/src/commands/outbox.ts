// `queen-ts outbox`: creates, relays and inspects an outbox in PostgreSQL.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Server } from 'node:http';
import { QueenError } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import type { RefusedRow, Relay } from '@queen-ts/client/outbox';
import type { Command } from 'commander';
import { brokerCommand, parseUrls, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { Output, withOutput } from '../conventions/output.ts';
import type { Column } from '../conventions/output.ts';
import { formatDuration } from '../conventions/text.ts';
import { parseDuration, parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';

interface Options extends ConnectionOptions {
  readonly table?: string;
  readonly database?: string;
}

interface RelayOptions extends Options {
  readonly standbyUrl?: string;
  readonly listen: boolean;
  readonly poll?: number;
  readonly metricsPort?: number;
  readonly metricsHost?: string;
}

/** PostgreSQL's codes for a table and a schema that do not exist. */
const NOT_INSTALLED = new Set<string | undefined>(['42P01', '3F000']);

const REFUSED_COLUMNS: readonly Column<RefusedRow>[] = [
  { header: 'ID', value: (it) => it.id },
  { header: 'QUEUE', value: (it) => it.queue },
  { header: 'PARTITION', value: (it) => it.partition },
  { header: 'ATTEMPTS', value: (it) => it.attempts },
  { header: 'ERROR', value: (it) => it.error, isElastic: true },
];

/** Adds the command and its subcommands. */
export function addOutbox(program: Command, context: CliContext): void {
  const outbox = program.command('outbox').description('publish from PostgreSQL transactions');
  withExamples(outbox, ['queen-ts outbox install', 'queen-ts outbox relay']);
  const local = (name: string, text: string): Command =>
    withExamples(outbox.command(name).description(text), [`queen-ts outbox ${name}`]);
  withTable(local('schema', 'print the SQL that creates the tables')).action(({ table }: Options) =>
    context.writeOut(new Outbox({ table }).schema),
  );
  withOutput(withDatabase(local('install', 'create the tables unless they exist'))).action(
    async (options: Options) => {
      await onDatabase(context, options, (it, url) => it.install(url));
      new Output(context, options).result({ installed: true }, 'The outbox is installed.');
    },
  );
  withOutput(
    withDatabase(local('upgrade', 'add what older tables lack, without blocking writers')),
  ).action(async (options: Options) => {
    await onDatabase(context, options, (it, url) => it.upgrade(url));
    new Output(context, options).result({ upgraded: true }, 'The outbox is up to date.');
  });
  withOutput(withDatabase(local('status', 'show the backlog and the refused rows'))).action(
    (options: Options) => showStatus(context, options),
  );
  const relay = withDatabase(brokerCommand(outbox, 'relay', 'send committed rows until Ctrl-C'))
    .option('--standby-url <urls>', 'the standby, to move to once it is promoted', parseName)
    .option('--no-listen', 'only poll, for a pooler in transaction mode')
    .option(
      '--poll <duration>',
      'how often to poll, at most 1s (default: 1s, or 50ms with --no-listen)',
      parseDuration,
    )
    .option('--metrics-port <port>', 'serve Prometheus metrics', wholeNumber(1, 65_535))
    .option('--metrics-host <address>', 'where to serve them (default: 127.0.0.1)', parseName)
    .action((options: RelayOptions) => {
      const { standbyUrl } = options;
      const standbyUrls = standbyUrl === undefined ? undefined : parseUrls(standbyUrl);
      return withBroker(context, { ...options, standbyUrls }, (session) =>
        runRelay(context, session, options),
      );
    });
  withExamples(relay, [
    'queen-ts outbox relay --database postgres://app@localhost/shop --metrics-port 9464',
  ]);
}

function withTable(command: Command): Command {
  return command.option(
    '--table <name>',
    'a name or schema.name (default: queen_outbox, in a schema of its own)',
    parseName,
  );
}

function withDatabase(command: Command): Command {
  return withTable(command).option('--database <url>', 'the PostgreSQL database (DATABASE_URL)');
}

async function onDatabase<T>(
  { env }: CliContext,
  { table, database = env['DATABASE_URL'] ?? '' }: Options,
  use: (outbox: Outbox, url: string) => Promise<T>,
): Promise<T> {
  if (!/^postgres(ql)?:\/\//.test(database))
    throw new CliError(
      'name the database with --database or DATABASE_URL, as postgres://user@host/name',
    );
  try {
    return await use(new Outbox({ table }), database);
  } catch (error) {
    if (error instanceof QueenError) throw error;
    const { message, code } = error as NodeJS.ErrnoException;
    const advice = NOT_INSTALLED.has(code) ? '. Run "queen-ts outbox install" first' : '';
    throw new CliError(`cannot use the database: ${message || code}${advice}`);
  }
}

async function showStatus(context: CliContext, options: Options): Promise<void> {
  const status = await onDatabase(context, options, (it, url) => it.status(url));
  const out = new Output(context, options);
  const count = (rows: number): number | string =>
    status.isEstimate && rows >= 100_000 ? `about ${rows}` : rows;
  out.record(status, [
    ['Relay', status.relay ?? 'none'],
    ['Pending', count(status.pending)],
    ['Refused', count(status.refused)],
    ['Lag', formatDuration(Math.round(status.lagSeconds))],
  ]);
  out.section(status.refusedRows, REFUSED_COLUMNS);
  if (status.needsUpgrade)
    out.note('The table lacks an index, so relays refuse it. Run "queen-ts outbox upgrade".');
}

async function runRelay(
  context: CliContext,
  { queen, out }: Session,
  options: RelayOptions,
): Promise<void> {
  const { poll: pollMillis, metricsPort, metricsHost } = options;
  // Without the flag, the URL decides.
  const listen = options.listen && undefined;
  if (metricsHost !== undefined && metricsPort === undefined)
    throw new CliError('--metrics-host needs --metrics-port');
  const signal = context.interrupts();
  // It ends with the session's client.
  const relay = await onDatabase(context, options, (it, database) =>
    it.relay({ queen, database, listen, pollMillis }),
  );
  const server =
    metricsPort === undefined ? undefined : await serveMetrics(relay, metricsPort, metricsHost);
  out.note('The relay is running.');
  if (!signal.aborted) await once(signal, 'abort');
  server?.close().closeAllConnections();
}

async function serveMetrics(relay: Relay, port: number, host = '127.0.0.1'): Promise<Server> {
  const server = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' }).end(relay.metrics());
  });
  await once(server.listen(port, host), 'listening');
  return server;
}
