// `queen-ts queue`: list, describe, configure and delete.

import type { QueueConfig } from '@queen-ts/client';
import type { QueueRow } from '@queen-ts/client/internal';
import { Option } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples, withTerms } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { formatBytes, formatDuration, plural } from '../conventions/text.ts';
import { addPair, parseCount, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import {
  describeChanges,
  ineffectiveOptions,
  OPTION_NAMES,
  optionTerms,
  readOption,
  shownValue,
} from '../input/queue-options.ts';
import {
  addPauses,
  FLOW_COLUMNS,
  listFlowControls,
  pausedColumn,
  withPaused,
} from './flow-control.ts';
import {
  countTimers,
  findQueue,
  GROUP_COLUMNS,
  listGroups,
  listQueues,
  requireQueue,
} from './lookups.ts';
import { shortTime } from './message-columns.ts';
import { addPurge } from './repair.ts';
import { ROUTE_COLUMNS, routesOf } from './routes.ts';

const SORTS = [
  'name',
  'created',
  'partitions',
  'retained',
  'pending',
  'deadLetters',
  'bytes',
  'lag',
];

const COLUMNS: readonly Column<QueueRow>[] = [
  { header: 'QUEUE', value: (row) => row.name },
  { header: 'PARTITIONS', value: (row) => row.partitions },
  { header: 'RETAINED', value: (row) => row.messages.total },
  { header: 'PENDING', value: (row) => row.messages.pending + row.messages.processing },
  { header: 'IN-FLIGHT', value: (row) => row.messages.processing },
  { header: 'DEAD', value: (row) => row.messages.deadLetter },
  { header: 'LAG', value: (row) => formatDuration(row.lagSeconds) },
  { header: 'SIZE', value: (row) => formatBytes(row.retainedBytes) },
];

interface ListOptions extends ConnectionOptions {
  readonly search?: string;
  readonly namespace?: string;
  readonly task?: string;
  readonly sort: string;
  readonly limit?: number;
}

interface ConfigureOptions extends ConnectionOptions {
  readonly from?: string[];
  readonly where?: string;
  readonly partitionBy?: string;
  readonly start?: 'now' | 'all';
  readonly stopReading?: boolean;
  readonly namespace?: string;
  readonly task?: string;
}

/** Adds the commands. */
export function addQueue(program: Command, context: CliContext): void {
  const queue = program.command('queue').aliases(['q', 'queues']).description('manage queues');
  for (const add of [addList, addDescribe, addConfigure, addPauses, addPurge, addDelete])
    add(queue, context);
}

function addList(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'list', 'list queues')
    .option('--search <text>', 'only names that contain this', parseName)
    .option('--namespace <name>', 'only this namespace', parseName)
    .option('--task <name>', 'only this task', parseName)
    .addOption(new Option('--sort <key>', 'order').choices(SORTS).default('name'))
    .option('-n, --limit <count>', 'most queues', parseCount)
    .action((options: ListOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { search, namespace, task, sort, limit } = options;
        const rows = await listQueues(queen, { search, namespace, task, sort, limit });
        const marked = await withPaused(queen, rows, ({ name }) => ({ queue: name }));
        out.list(marked, [...COLUMNS, ...pausedColumn(marked)], 'No queues.');
      }),
    );
  withExamples(command, ['queen-ts queue list --sort lag --limit 10']);
}

function addDescribe(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'describe', "show a queue's counts, options and groups")
    .argument('<queue>', 'the queue', parseName)
    .action((name: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const queue = await requireQueue(queen, name);
        const groups = await listGroups(queen, { queue: name });
        const flowControls = await listFlowControls(queen, name);
        const timers = await countTimers(queen, name);
        const kafkaBytes = queue.kafkaRetainedBytes;
        out.record({ ...queue, partitions: undefined, groups, flowControls, timers }, [
          ['Queue', queue.name],
          ['Namespace', queue.namespace],
          ['Task', queue.task],
          ['Created', shortTime(queue.createdAt)],
          ['Partitions', queue.partitionCount ?? 0],
          ['Retained', `${queue.totals.total} (${formatBytes(queue.retainedBytes)})`],
          ...(kafkaBytes === undefined
            ? []
            : [['Kafka retains', formatBytes(kafkaBytes)] as const]),
          ['On disk', queue.diskBytes === undefined ? undefined : formatBytes(queue.diskBytes)],
          ['Pending', queue.totals.pending],
          ['In flight', queue.totals.processing],
          ['Pending timers', timers],
          ['Dead letters', queue.totals.deadLetter],
        ]);
        out.section(
          OPTION_NAMES.filter((option) => option in queue.options),
          [
            { header: 'OPTION', value: (option) => option },
            { header: 'VALUE', value: (option) => shownValue(option, queue.options[option]) },
          ],
        );
        out.section(routesOf(queue.name, queue.route), ROUTE_COLUMNS);
        out.section(groups, GROUP_COLUMNS);
        out.section(flowControls, FLOW_COLUMNS);
      }),
    );
  withExamples(command, ['queen-ts queue describe orders']);
}

function addConfigure(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'configure', 'create a queue or change some of its options')
    .argument('<queue>', 'the queue', parseName)
    .argument('[option=value...]', 'null restores a default; other options are kept', addPair)
    .option('--namespace <name>', 'set the namespace')
    .option('--task <name>', 'set the task')
    .option(
      '--from <queue>',
      'copy the messages of this queue; may be repeated',
      (it, all: string[] | undefined) => [...(all ?? []), parseName(it)],
    )
    .option('--where <filter>', 'copy only the messages that match')
    .option('--partition-by <field>', 'same, data.<path> or headers.<name>')
    .addOption(
      new Option('--start <where>', 'all also copies retained messages').choices(['now', 'all']),
    )
    .addOption(new Option('--stop-reading', 'copy no more').conflicts('from'))
    .option('-y, --yes', 'let kafkaCleanup delete the messages from before the oldest Kafka record')
    .action(
      (name: string, pairs: Record<string, string>, options: ConfigureOptions & ConfirmOptions) =>
        withBroker(context, options, async ({ queen, out }) => {
          const { namespace, task, where, partitionBy, start } = options;
          const reading = {
            from: options.stopReading ? null : options.from,
            where,
            partitionBy,
            start,
          };
          const given = Object.entries(pairs).map(([key, value]) => readOption(key, value));
          const config = Object.assign({ namespace, task, ...reading }, ...given) as QueueConfig;
          const before = await findQueue(queen, name);
          const after = await queen
            .queue(name)
            .config(config)
            .create({ force: options.yes === true });
          const changes = describeChanges(before?.options ?? {}, after.options).join(', ');
          const verb = before === undefined ? 'Created' : 'Configured';
          out.result(after, `${verb} queue ${name}${changes === '' ? '' : ` (${changes})`}.`);
          for (const remark of ineffectiveOptions(config, after.options)) out.note(remark);
        }),
    );
  withTerms(command, 'Queue options, with their defaults', optionTerms());
  withExamples(command, [
    'queen-ts queue configure mails preset=jobs',
    'queen-ts queue configure large-orders --from orders --where "data.total > 100"',
    'queen-ts queue configure orders leaseTime=60 backoffMs=1000,5000',
    'queen-ts queue configure orders retentionEnabled=true completedRetentionSeconds=86400',
  ]);
}

function addDelete(parent: Command, context: CliContext): void {
  const command = withYes(brokerCommand(parent, 'delete', 'delete a queue with all that it holds'))
    .argument('<queue>', 'the queue', parseName)
    .option('--force', 'even if other queues read it')
    .action((name: string, options: ConnectionOptions & ConfirmOptions & { force?: boolean }) =>
      withBroker(context, options, async ({ queen, out, target }) => {
        const queue = await findQueue(queen, name);
        if (queue === undefined) throw new CliError(`there is no queue "${name}"`, EXIT.NOTHING);
        const { total, pending, deadLetter } = queue.totals;
        const content = `${plural(total, 'message')} (${pending} pending) and ${plural(deadLetter, 'dead letter')}`;
        await confirm(
          context,
          options,
          `Delete queue "${name}" at ${target.urls[0]} with ${content}?`,
        );
        out.result(
          await queen.queue(name).delete({ force: options.force === true }),
          `Deleted queue ${name}.`,
        );
      }),
    );
  withExamples(command, ['queen-ts queue delete orders-copy --yes']);
}
