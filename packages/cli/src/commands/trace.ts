// `queen-ts trace`: the events that consumers recorded about one message, oldest first.

import type { Queen, TraceRecord } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';

const COLUMNS: readonly Column<TraceRecord>[] = [
  { header: 'TIME', value: (row) => row.createdAt },
  { header: 'EVENT', value: (row) => row.eventType },
  { header: 'GROUP', value: (row) => row.consumerGroup },
  { header: 'NAMES', value: (row) => row.names.join(',') },
  { header: 'DATA', value: (row) => row.data, isElastic: true },
];

/** Adds the command. */
export function addTrace(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'trace', 'show the events recorded about a message')
    .argument('<queue>', 'the queue', parseName)
    .argument('<partition>', 'the partition', parseName)
    .argument('<transaction-id>', "the message's transaction id", parseName)
    .action((queue: string, partition: string, id: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const partitionId = await partitionIdOf(queen, { queue, partition });
        const { traces, total } = await queen.admin.getTracesForMessage(partitionId, id);
        const rows = traces.toReversed();
        out.list(rows, COLUMNS, 'No events were recorded about this message.');
        if (total > rows.length)
          out.note(`These are the newest ${rows.length} of ${total} events.`);
        if (rows.length === 0) context.setExitCode(EXIT.NOTHING);
      }),
    );
  withExamples(command, ['queen-ts trace orders customer-7 order-9137']);
}

async function partitionIdOf(
  queen: Queen,
  { queue, partition }: { queue: string; partition: string },
): Promise<string> {
  const [found] = (await queen.admin.listPartitions(queue, { name: partition })).partitions;
  if (found !== undefined) return found.id;
  throw new CliError(`queue "${queue}" has no partition "${partition}"`);
}
