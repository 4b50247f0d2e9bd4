// `queen-ts watch`: the messages of one partition as they arrive. It changes nothing.

import type { QueenError, WatchOptions } from '@queen-ts/client';
import { InvalidArgumentError, Option } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { parseCount, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { STORED_COLUMNS } from './message-columns.ts';

interface Options extends ConnectionOptions, Pick<WatchOptions, 'offset' | 'after'> {
  readonly partition: string;
  readonly limit?: number;
}

/** Adds the command. */
export function addWatch(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'watch', "print a partition's messages as they arrive")
    .argument('<queue>', 'the queue', parseName)
    .option('-p, --partition <name>', 'the partition', parseName, 'Default')
    .option('--offset <offset>', 'begin at a number, start (the default) or end', parseOffset)
    .addOption(
      new Option('--after <position>', 'resume after a position from the JSON output')
        .argParser(parsePosition)
        .conflicts('offset'),
    )
    .option('-n, --limit <count>', 'end after this many messages, not at Ctrl-C', parseCount)
    .action((queue: string, options: Options) =>
      withBroker(context, options, (session) => watch(context, session, queue, options)),
    );
  withExamples(command, [
    'queen-ts watch orders --partition order-7',
    'queen-ts watch orders --partition order-7 --offset end --limit 1 -o ndjson',
  ]);
}

function parseOffset(text: string): WatchOptions['offset'] {
  if (text === 'start' || text === 'end') return text;
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError('Use a whole number, start or end.');
}

/** A position travels in a header. The broker checks the rest. */
function parsePosition(text: string): string {
  if (/^[!-~]+$/.test(text)) return text;
  throw new InvalidArgumentError('Use the position of a message in the JSON output.');
}

async function watch(
  context: CliContext,
  { queen, out }: Session,
  queue: string,
  { partition, offset, after, limit }: Options,
): Promise<void> {
  // A watch reconnects without end, so a wrong URL would look like an idle partition.
  await queen.admin.health().catch((error: QueenError) => {
    if ((error.status ?? 0) < 400) throw error;
  });
  const signal = context.interrupts();
  const events = queen.queue(queue).partition(partition).watch({ offset, after, signal });
  const stream = out.stream(STORED_COLUMNS);
  let count = 0;
  for await (const event of events) {
    if (event.type === 'removed')
      out.note(`Offsets ${event.from} to ${event.to} were ${event.lost ? 'lost' : 'removed'}.`);
    else if (event.type === 'reset')
      out.note('The partition was removed or restored: its offsets start again.');
    else if (event.type === 'message') {
      const { type: _, ts: createdAt, payload: data, ...rest } = event;
      stream.write([{ partition, ...rest, createdAt, data }]);
      count += 1;
      if (!(await context.drainOut()) || count === limit) break;
    }
  }
  stream.end();
  if (signal.aborted && count < (limit ?? 0)) context.setExitCode(EXIT.INTERRUPTED);
}
