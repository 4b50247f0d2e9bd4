// `queen-ts kafka`: shows the consumer groups of the Kafka port.

import type { KafkaGroupRow } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { printPages } from '../conventions/pages.ts';
import { parseCount, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';

/** Adds the commands. */
export function addKafka(program: Command, context: CliContext): void {
  const parent = program.command('kafka').description('show the consumer groups of the Kafka port');
  addGroups(parent, context);
  addLag(parent, context);
}

function addGroups(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'groups', 'list the Kafka groups with their lag')
    .argument('[topic]', 'only those of this topic', parseName)
    .option('-n, --limit <count>', 'most rows', parseCount, 100)
    .action((queue: string | undefined, options: ConnectionOptions & { readonly limit: number }) =>
      withBroker(context, options, ({ queen, out }) =>
        printPages<KafkaGroupRow>(context, out, {
          limit: options.limit,
          read: async (limit, after) => {
            const page = await queen.admin.listKafkaGroups({ queue, limit, after });
            return { rows: page.groups, nextAfter: page.nextAfter };
          },
          none: 'No Kafka groups.',
          columns: [
            { header: 'GROUP', value: (row) => row.group },
            { header: 'STATE', value: (row) => row.state },
            { header: 'MEMBERS', value: (row) => row.memberCount },
            { header: 'LAG', value: (row) => row.lag },
            {
              header: 'TOPICS',
              value: (row) => row.topics.map((it) => it.queue).join(', '),
              isElastic: true,
            },
            { header: 'TYPE', value: (row) => row.type ?? 'classic' },
          ],
        }),
      ),
    );
  withExamples(command, ['queen-ts kafka groups', 'queen-ts kafka groups orders']);
}

function addLag(parent: Command, context: CliContext): void {
  const command = brokerCommand(
    parent,
    'lag',
    "show a Kafka group's commit and lag in each partition",
  )
    .argument('<group>', 'the group id', parseName)
    .action((name: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const group = await queen.admin.getKafkaGroup(name);
        out.record(group, [
          ['Group', group.group],
          ['State', group.state],
          ['Generation', group.generation],
          ['Members', group.memberCount],
          ['Lag', group.lag],
          ['Type', group.type ?? 'classic'],
        ]);
        out.section(group.partitions, [
          { header: 'TOPIC', value: (row) => row.queue },
          { header: 'PARTITION', value: (row) => row.partition },
          { header: 'COMMIT', value: (row) => row.offset },
          { header: 'END', value: (row) => row.endOffset },
          { header: 'LAG', value: (row) => row.lag },
          { header: 'MEMBER', value: (row) => row.memberId, isElastic: true },
        ]);
        if (group.truncated) out.note('The group has more partitions.');
      }),
    );
  withExamples(command, ['queen-ts kafka lag billing']);
}
