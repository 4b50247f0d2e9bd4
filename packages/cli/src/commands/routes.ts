// Shows what a queue reads and what reads it, and `queen-ts group filter`.

import type { QueueRoute } from '@queen-ts/client';
import { Option } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { formatDuration } from '../conventions/text.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';

type Row = QueueRoute['readers'][number] & { readonly source: string; readonly missing?: true };

export const ROUTE_COLUMNS: readonly Column<Row>[] = [
  { header: 'SOURCE', value: (row) => row.source },
  {
    header: 'READER',
    value: (row) => (row.group === undefined ? row.queue : `group ${row.group}`),
  },
  { header: 'WHERE', value: (row) => row.where },
  {
    header: 'STATE',
    value: ({ missing, stalled, catchingUp, lagSeconds }) =>
      missing
        ? 'source deleted'
        : stalled
          ? `stalled: ${stalled}`
          : catchingUp
            ? `${formatDuration(lagSeconds)} behind`
            : 'current',
  },
  {
    header: 'MISSED',
    value: ({ unrouted, expired, expiredIsUpperBound }) =>
      expiredIsUpperBound ? `up to ${unrouted + expired}` : unrouted + expired,
  },
];

/** One row for each source of a queue, and for each of its readers. */
export function routesOf(name: string, route: QueueRoute | undefined): Row[] {
  if (route === undefined) return [];
  const { from, readers, group: _, ...health } = route;
  return [
    ...from.map((it) => ({ ...health, ...it, source: it.queue, queue: name })),
    ...readers.map((reader) => ({ ...reader, source: name })),
  ];
}

/** Adds `group filter`. */
export function addFilter(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'filter', "change a group's filter for later pushes")
    .argument('<group>', 'the group', parseName)
    .argument('<queue>', 'the queue', parseName)
    .argument('<filter>', 'the conditions')
    .addOption(
      new Option('--start <where>', 'create the group if it is missing').choices(['now', 'all']),
    )
    .action(
      (
        group: string,
        queue: string,
        where: string,
        options: ConnectionOptions & { start?: 'now' | 'all' },
      ) =>
        withBroker(context, options, async ({ queen, out }) => {
          const { start } = options;
          await queen.admin.setFilter(queue, group, where, start && { start });
          out.result(
            { queue, group, where },
            `Set the filter of group ${group} in queue ${queue}.`,
          );
        }),
    );
  withExamples(command, ['queen-ts group filter large orders "data.total > 100" --start all']);
}
