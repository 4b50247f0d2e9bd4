// `queen-ts dlq`: list, redrive and purge dead letters by filter. A redrive or purge acts on the dead
// letters that were counted for its question, and on none that fail later.

import type { BulkOptions, DeadLetter, DeadLetterFilter } from '@queen-ts/client';
import { Option } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { stringifyJson } from '../conventions/json.ts';
import type { Column } from '../conventions/output.ts';
import { printPages } from '../conventions/pages.ts';
import { Progress } from '../conventions/progress.ts';
import { plural } from '../conventions/text.ts';
import { parseCount, parseName, parseRate, parseTime } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { addEdit } from './dlq-edit.ts';
import { requireQueue } from './lookups.ts';
import { PLACE_COLUMNS, shortTime } from './message-columns.ts';

/** Dead letters that a dry run shows. */
const SAMPLE_SIZE = 10;

const COLUMNS: readonly Column<DeadLetter>[] = [
  { header: 'FAILED', value: (letter) => shortTime(letter.failedAt) },
  { header: 'QUEUE', value: (letter) => letter.queue },
  { header: 'GROUP', value: (letter) => letter.consumerGroup },
  ...PLACE_COLUMNS,
  { header: 'ERROR', value: (letter) => letter.errorMessage, isElastic: true },
  { header: 'DATA', value: (letter) => stringifyJson(letter.data), isElastic: true },
];

interface FilterOptions extends ConnectionOptions {
  readonly group?: string;
  readonly partition?: string;
  readonly error?: string;
  readonly signature?: string;
  readonly since?: string;
  readonly until?: string;
  readonly limit?: number;
}

interface ChangeOptions extends FilterOptions, ConfirmOptions {
  readonly rate?: number;
  readonly dryRun?: boolean;
}

interface RedriveOptions extends ChangeOptions {
  readonly onlyFailedGroup?: boolean;
  readonly toQueue?: string;
  readonly toPartition?: string;
}

type Totals = Readonly<Record<string, number>>;

/** What differs between a redrive and a purge. */
interface Change {
  readonly queue: string;
  /** Completes "Would …" for an amount such as "3 dead letters". */
  readonly describe: (amount: string) => string;
  readonly run: (
    filter: DeadLetterFilter & { queue: string },
    how: BulkOptions<Totals>,
  ) => Promise<Totals>;
  readonly summarize: (totals: Totals) => string;
}

/** Adds the commands. */
export function addDlq(program: Command, context: CliContext): void {
  const dlq = program.command('dlq').description('inspect and repair dead letters');
  for (const add of [addList, addEdit, addRedrive, addPurge]) add(dlq, context);
}

function addList(parent: Command, context: CliContext): void {
  const command = withFilter(brokerCommand(parent, 'list', 'list dead letters, newest first'))
    .argument('[queue]', 'only those of this queue', parseName)
    .option('-n, --limit <count>', 'most dead letters', parseCount, 100)
    .action((queue: string | undefined, options: FilterOptions & { limit: number }) =>
      withBroker(context, options, async ({ queen, out }) => {
        if (queue !== undefined) await requireQueue(queen, queue);
        const filter = filterOf(queue, options);
        await printPages<DeadLetter>(context, out, {
          limit: options.limit,
          read: async (limit, cursor) => {
            const { messages, next } = await queen.deadLetters.search(filter, { limit, cursor });
            return { rows: messages, nextAfter: next };
          },
          columns: COLUMNS,
          none: 'No dead letters match.',
        });
      }),
    );
  withExamples(command, ['queen-ts dlq list orders --group billing --error timeout --since 2h']);
}

function addRedrive(parent: Command, context: CliContext): void {
  const toQueue = new Option('--to-queue <queue>', 'send them to another queue');
  const command = changeCommand(parent, 'redrive', 'push dead letters again, oldest first')
    .option('--only-failed-group', 'deliver each only to the group that failed it (default)')
    .option('--no-only-failed-group', 'deliver each to every group')
    .addOption(toQueue.argParser(parseName))
    .option('--to-partition <name>', 'send them to another partition', parseName)
    .action((queue: string, options: RedriveOptions) =>
      withBroker(context, options, (session) => {
        const { onlyFailedGroup } = options;
        const destination = { queue: options.toQueue, partition: options.toPartition };
        const who =
          (onlyFailedGroup ?? (destination.queue ?? queue) === queue)
            ? 'the failed group only'
            : 'every group';
        return change(context, session, options, {
          queue,
          describe: (amount) =>
            `redrive ${amount} to queue "${destination.queue ?? queue}", for ${who}`,
          run: (filter, how) =>
            session.queen.deadLetters.redrive(filter, { ...how, onlyFailedGroup, destination }),
          summarize: ({ moved = 0, duplicates = 0 }) =>
            `Redrove ${plural(moved, 'dead letter')}` +
            (duplicates === 0 ? '' : `, kept ${duplicates} whose copy exists already`),
        });
      }),
    );
  withExamples(command, [
    'queen-ts dlq redrive orders --error timeout --dry-run',
    'queen-ts dlq redrive orders --group billing --rate 100',
  ]);
}

function addPurge(parent: Command, context: CliContext): void {
  const command = changeCommand(parent, 'purge', 'delete dead letters, oldest first').action(
    (queue: string, options: ChangeOptions) =>
      withBroker(context, options, (session) =>
        change(context, session, options, {
          queue,
          describe: (amount) => `delete ${amount} of queue "${queue}"`,
          run: (filter, how) => session.queen.deadLetters.purge(filter, how),
          summarize: ({ deleted = 0 }) => `Deleted ${plural(deleted, 'dead letter')}`,
        }),
      ),
  );
  withExamples(command, ['queen-ts dlq purge orders --until 30d --yes']);
}

function withFilter(command: Command): Command {
  return command
    .option('-g, --group <group>', 'only those of this group', parseName)
    .option('-p, --partition <name>', 'only those of this partition', parseName)
    .option('-e, --error <text>', 'only errors that contain this text', parseName)
    .option(
      '--signature <text>',
      'only errors like this, whatever their ids and numbers',
      parseName,
    )
    .option('--since <time>', 'only failures from this time or age on', parseTime)
    .option('--until <time>', 'only failures up to this time or age', parseTime);
}

function changeCommand(parent: Command, name: string, description: string): Command {
  return withYes(withFilter(brokerCommand(parent, name, description)))
    .argument('<queue>', 'the queue', parseName)
    .option('-n, --limit <count>', 'most dead letters (default: all)', parseCount)
    .option('--rate <count>', 'most dead letters per second', parseRate)
    .option('--dry-run', 'count the matches, show the first few, and change nothing');
}

function filterOf<Queue extends string | undefined>(
  queue: Queue,
  { group, partition, error, signature, since, until }: FilterOptions,
): DeadLetterFilter & { readonly queue: Queue } {
  return { queue, consumerGroup: group, partition, error, signature, from: since, to: until };
}

async function change(
  context: CliContext,
  { queen, out }: Session,
  options: ChangeOptions,
  { queue, describe, run, summarize }: Change,
): Promise<void> {
  await requireQueue(queen, queue);
  const filter = filterOf(queue, options);
  const { count, start: cursor } = await queen.deadLetters.count(filter);
  const matched = Math.min(count, options.limit ?? Infinity);
  const plan = describe(plural(matched, 'dead letter'));
  if (matched === 0) {
    context.setExitCode(EXIT.NOTHING);
    return out.result({ queue, matched }, 'No dead letters match.');
  }
  if (options.dryRun === true) {
    const page = { cursor, limit: Math.min(matched, SAMPLE_SIZE), order: 'oldest' } as const;
    const { messages: sample } = await queen.deadLetters.search(filter, page);
    out.result({ queue, matched, dryRun: true, sample }, `Would ${plan}, beginning with:`);
    return out.section(sample, COLUMNS);
  }
  await confirm(context, options, `${plan[0]!.toUpperCase()}${plan.slice(1)}?`);
  const progress = new Progress(context);
  const signal = context.interrupts();
  let totals: Totals | undefined;
  const onProgress = (sofar: Totals): void => {
    totals = sofar;
    progress.update(`${summarize(sofar)} of ${matched}`);
  };
  try {
    await run(filter, { cursor, limit: matched, ratePerSecond: options.rate, signal, onProgress });
  } finally {
    progress.clear();
    if (totals !== undefined) out.result({ queue, matched, ...totals }, `${summarize(totals)}.`);
  }
  if (signal.aborted) context.setExitCode(EXIT.INTERRUPTED);
}
