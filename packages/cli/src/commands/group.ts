// `queen-ts group`: list, lag, seek, mode and delete. Its other subcommands have files of their own.

import type {
  GroupMode,
  ModeState,
  GroupPartition,
  ModeChange,
  SeekTarget,
} from '@queen-ts/client';
import { Argument, Option } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { formatDuration, plural } from '../conventions/text.ts';
import { addPair, parseName, parseTime, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { addLimit, addPaused, addPauses, pausedColumn, withPaused } from './flow-control.ts';
import { GROUP_COLUMNS, GROUP_HELP, listGroups, requireGroups } from './lookups.ts';
import { addRepair, addRetry } from './repair.ts';
import { addFilter } from './routes.ts';

const PARTITION_COLUMNS: readonly Column<GroupPartition>[] = [
  { header: 'PARTITION', value: (row) => row.partition },
  { header: 'CURSOR', value: (row) => row.cursor },
  { header: 'PENDING', value: (row) => row.pending },
  { header: 'IN-FLIGHT', value: (row) => row.inFlight },
  { header: 'LAG', value: (row) => formatDuration(row.lagSeconds) },
  { header: 'REASON', value: (row) => row.reason },
];

type Options = ConnectionOptions & ConfirmOptions;

interface SeekOptions extends Options {
  readonly to: SeekTarget;
  readonly partition?: string;
}

interface ModeOptions extends Options {
  readonly set?: Readonly<Record<string, string>>;
  readonly inFlight?: NonNullable<ModeChange['inFlight']>;
  readonly dryRun?: boolean;
}

/** Adds the commands. */
export function addGroup(program: Command, context: CliContext): void {
  const group = program.command('group').aliases(['cg', 'groups']);
  group.description('manage consumer groups');
  for (const add of [
    addList,
    addLag,
    addSeek,
    addMode,
    addFilter,
    addLimit,
    addPauses,
    addPaused,
    addRepair,
    addRetry,
    addDelete,
  ])
    add(group, context);
}

function addList(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'list', 'list consumer groups')
    .argument('[queue]', 'only those of this queue', parseName)
    .action((queue: string | undefined, options: Options) =>
      withBroker(context, options, async ({ queen, out }) => {
        const rows = await withPaused(queen, await requireGroups(queen, { queue }), (row) => row);
        out.list(rows, [...GROUP_COLUMNS, ...pausedColumn(rows)], 'No groups.');
      }),
    );
  withExamples(command, ['queen-ts group list orders']);
}

function addLag(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'lag', 'show who is behind, the furthest first')
    .argument('[group]', GROUP_HELP, parseName)
    .argument('[queue]', "list the group's partitions in this queue", parseName)
    .option('-n, --limit <count>', 'most rows', wholeNumber(1, 1000), 100)
    .action(
      (
        group: string | undefined,
        queue: string | undefined,
        options: Options & { limit: number },
      ) =>
        withBroker(context, options, async ({ queen, out }) => {
          const rows = await requireGroups(queen, { queue, group });
          if (group !== undefined && queue !== undefined) {
            const partitions = await queen.admin.getStuckPartitions(queue, group, options.limit);
            return out.list(partitions, PARTITION_COLUMNS, 'No partition is behind.');
          }
          const behind = rows
            .filter((row) => row.pending > 0)
            .toSorted((a, b) => b.lagSeconds - a.lagSeconds);
          const shown = await withPaused(queen, behind.slice(0, options.limit), (row) => row);
          out.list(shown, [...GROUP_COLUMNS, ...pausedColumn(shown)], 'No group is behind.');
        }),
    );
  withExamples(command, ['queen-ts group lag', 'queen-ts group lag billing orders']);
}

function addSeek(parent: Command, context: CliContext): void {
  const command = withYes(brokerCommand(parent, 'seek', 'rewind a group, or skip its backlog'))
    .argument('<group>', GROUP_HELP, parseName)
    .argument('<queue>', 'the queue', parseName)
    .requiredOption('--to <position>', 'start, end, a time, or an age such as 2h', parsePosition)
    .option('-p, --partition <name>', 'only this partition', parseName)
    .action((group: string, queue: string, options: SeekOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { to, partition } = options;
        await requireGroups(queen, { queue, group });
        const place = partition === undefined ? `queue "${queue}"` : `partition "${partition}"`;
        const effect =
          'toEnd' in to
            ? 'to the end, skipping all that is pending'
            : `to ${String(to.timestamp)}, so that it gets every message since then and none before`;
        await confirm(context, options, `Move group "${group}" in ${place} ${effect}?`);
        const body = await queen.admin.seekConsumerGroup(group, queue, { ...to, partition });
        const moved = plural(body.partitionsUpdated, 'partition');
        out.result(body, `Moved group ${group} in ${moved}.`);
      }),
    );
  withExamples(command, [
    'queen-ts group seek billing orders --to 2h',
    'queen-ts group seek billing orders --partition customer-7 --to end --yes',
  ]);
}

function parsePosition(text: string): SeekTarget {
  if (text === 'end') return { toEnd: true };
  return { timestamp: text === 'start' ? '1970-01-01T00:00:00Z' : parseTime(text) };
}

function addMode(parent: Command, context: CliContext): void {
  const inFlight = new Option('--in-flight <rule>', 'if messages are in flight (default: refuse)');
  const command = withYes(brokerCommand(parent, 'mode', 'show or change how a group consumes'))
    .argument('<group>', GROUP_HELP, parseName)
    .argument('<queue>', 'the queue', parseName)
    .addArgument(new Argument('[mode]', 'the new mode').choices(['ordered', 'pop']))
    .option('--set <option=value>', 'an option of pop mode; may be repeated', addPair)
    .addOption(inFlight.choices(['refuse', 'drain', 'force']))
    .option('--dry-run', 'check the change and do not make it')
    .action((group: string, queue: string, mode: GroupMode | undefined, options: ModeOptions) =>
      withBroker(context, options, (session) =>
        showMode(context, session, { group, queue, mode }, options),
      ),
    );
  withExamples(command, [
    'queen-ts group mode billing orders',
    'queen-ts group mode billing orders pop --set invisibleMs=30000 --in-flight drain',
  ]);
}

async function showMode(
  context: CliContext,
  { queen, out }: Session,
  { group, queue, mode }: { group: string; queue: string; mode: GroupMode | undefined },
  options: ModeOptions,
): Promise<void> {
  const { set = {}, inFlight, dryRun = false } = options;
  if (mode === undefined && (options.set ?? inFlight ?? options.dryRun) !== undefined) {
    throw new CliError('name the mode to change to: ordered or pop');
  }
  for (const [name, flag] of [
    ['dryRun', '--dry-run'],
    ['inFlight', '--in-flight'],
  ] as const) {
    if (name in set) throw new CliError(`${name} is no option of pop mode: pass ${flag}`);
  }
  if (inFlight === 'force' && !dryRun) {
    await confirm(context, options, `Revoke the deliveries that group "${group}" has in flight?`);
  }
  const builder = queen.queue(queue).group(group);
  const values = Object.entries(set).map(([name, text]) => [name, modeValue(name, text)]);
  const change = {
    ...(Object.fromEntries(values) as ModeChange),
    ...(inFlight && { inFlight }),
    dryRun,
  };
  const state = await (mode === undefined ? builder.getMode() : builder.setMode(mode, change));
  out.record(state, [
    ['Group', state.consumerGroup],
    ['Queue', state.queue],
    ['Mode', state.mode],
    ['State', state.state],
    ['In flight', `${state.inFlight.leased} leased, ${state.inFlight.waiting} waiting`],
    ...(state.mode === 'pop' ? Object.entries({ ...state.options, ...unsetCap(state) }) : []),
  ]);
  if (dryRun) out.note('Dry run: nothing was changed.');
}

/** `options` has a number for `maxUnsettled` even if that is not set, and so not in force. */
function unsetCap({ ownOptions }: ModeState): { maxUnsettled?: string } {
  return ownOptions === undefined || 'maxUnsettled' in ownOptions
    ? {}
    : { maxUnsettled: 'not set' };
}

/** The broker checks names and ranges, and reads numbers from text. */
function modeValue(name: string, text: string): unknown {
  if (text === 'null') return null;
  return /backoffMs$/i.test(name) ? text.split(/[[\],]/).filter((item) => item !== '') : text;
}

function addDelete(parent: Command, context: CliContext): void {
  const command = withYes(brokerCommand(parent, 'delete', 'delete a group with its positions'))
    .argument('<group>', GROUP_HELP, parseName)
    .argument('[queue]', 'only from this queue (default: from all)', parseName)
    .action((group: string, queue: string | undefined, options: Options) =>
      withBroker(context, options, async ({ queen, out }) => {
        const rows = await listGroups(queen, { queue, group });
        if (rows.length === 0) throw new CliError(`there is no group "${group}"`, EXIT.NOTHING);
        const place =
          rows.length === 1 ? `queue "${rows[0]!.queue}"` : plural(rows.length, 'queue');
        await confirm(context, options, `Delete group "${group}" and its positions from ${place}?`);
        const body = await (queue === undefined
          ? queen.deleteConsumerGroup(group)
          : queen.admin.deleteConsumerGroupForQueue(group, queue));
        out.result(body, `Deleted group ${group} from ${place}.`);
      }),
    );
  withExamples(command, ['queen-ts group delete billing orders']);
}
