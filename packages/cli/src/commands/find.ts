// `queen-ts find`: messages by transaction id or by text, and partitions by name.

import type { FindOptions, FindResult, FoundMessage, Queen } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { Progress } from '../conventions/progress.ts';
import { plural } from '../conventions/text.ts';
import { parseCount, parseName, parseTime, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { requireQueue } from './lookups.ts';
import { CONTENT_COLUMNS, PLACE_COLUMNS, shortTime } from './message-columns.ts';

const COLUMNS: readonly Column<FoundMessage>[] = [
  { header: 'TIME', value: (message) => shortTime(message.createdAt) },
  {
    header: 'QUEUE',
    value: ({ queue, filteredGroup }) =>
      filteredGroup === undefined ? queue : `${queue} (copy for ${filteredGroup})`,
  },
  ...PLACE_COLUMNS,
  {
    header: 'STATUS',
    value: ({ status, skippedBy }) =>
      skippedBy
        ? `${status === 'completed' ? '' : `${status}, `}skipped by ${skippedBy.join(', ')}`
        : status,
  },
  ...CONTENT_COLUMNS,
];

interface SearchOptions extends ConnectionOptions {
  readonly queue?: string;
  readonly partition?: string;
  readonly since?: string;
  readonly until?: string;
  readonly limit: number;
  readonly cursor?: string;
}

type Search = (queen: Queen, options: FindOptions) => Promise<FindResult>;

/** Adds the commands. */
export function addFind(program: Command, context: CliContext): void {
  const find = program.command('find').description('find messages and partitions');

  withExamples(searchCommand(find, 'id', 'find messages by transaction id'), [
    'queen-ts find id order-1001 --queue orders -n 1',
  ])
    .argument('<transaction-id>', 'the exact id', parseName)
    .action((id: string, options: SearchOptions) =>
      run(context, options, (queen, how) => queen.find.byTransactionId(id, how)),
    );

  withExamples(searchCommand(find, 'text', 'find messages by text in their payload'), [
    'queen-ts find text ada@example.com --queue orders --since 2h',
  ])
    .argument('<text>', 'a part of the JSON, in any case', parseName)
    .action((text: string, options: SearchOptions) =>
      run(context, options, (queen, how) => queen.find.byText(text, how)),
    );

  withExamples(brokerCommand(find, 'partition', 'find the queues that have a partition'), [
    'queen-ts find partition customer-7',
  ])
    .argument('<name>', 'the exact name', parseName)
    .option('-n, --limit <count>', 'most rows', wholeNumber(1, 1000), 100)
    .action((name: string, options: ConnectionOptions & { readonly limit: number }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { partitions, truncated } = await queen.find.partitions(name, {
          limit: options.limit,
        });
        out.list(
          partitions,
          [
            { header: 'QUEUE', value: (row) => row.queue },
            { header: 'MESSAGES', value: (row) => row.messages },
            { header: 'LAST-WRITE', value: (row) => shortTime(row.lastWriteAt) },
          ],
          'No queue has this partition.',
        );
        if (truncated) out.note('There are more: raise --limit.');
        if (partitions.length === 0) context.setExitCode(EXIT.NOTHING);
      }),
    );
}

function searchCommand(parent: Command, name: string, description: string): Command {
  return brokerCommand(parent, name, description)
    .option('-q, --queue <queue>', 'only this queue', parseName)
    .option('-p, --partition <name>', 'only this partition', parseName)
    .option('--since <time>', 'only messages from this time or age on', parseTime)
    .option('--until <time>', 'only messages up to this time or age', parseTime)
    .option('-n, --limit <count>', 'most messages', parseCount, 100)
    .option('--cursor <cursor>', 'resume an earlier search', parseName);
}

function run(context: CliContext, options: SearchOptions, search: Search): Promise<void> {
  return withBroker(context, options, async ({ queen, out }: Session) => {
    const { queue, partition, since: from, until: to, limit, cursor } = options;
    if (queue !== undefined) await requireQueue(queen, queue);
    const progress = new Progress(context);
    const stream = out.stream(COLUMNS);
    const signal = context.interrupts();
    let printed = 0;
    const onProgress = ({ messages, scanned }: FindResult): void => {
      if (messages.length > printed) progress.clear();
      stream.write(messages.slice(printed));
      printed = messages.length;
      progress.update(`Searched ${plural(scanned, 'message')}`);
    };
    const how = { queue, partition, from, to, limit, cursor, signal, onProgress };
    const { skipped, next } = await search(queen, how).finally(() => progress.clear());
    stream.end(next === null ? 'No message matches.' : undefined);
    if (skipped > 0) {
      out.note(`Not searched: ${plural(skipped, 'payload')} over 1 MiB or with an unknown key.`);
    }
    if (next !== null && next !== '') out.note(`There may be more: go on with --cursor ${next}`);
    if (signal.aborted) context.setExitCode(EXIT.INTERRUPTED);
    else if (printed === 0) context.setExitCode(EXIT.NOTHING);
  });
}
