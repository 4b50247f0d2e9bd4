// `queen-ts why`: why a group does or does not get the next message of a partition.

import type { Explanation } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { formatDuration } from '../conventions/text.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { shortTime } from './message-columns.ts';

/** Adds the command. */
export function addWhy(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'why', 'explain why a partition is not being delivered')
    .argument('<queue>', 'the queue', parseName)
    .argument('<partition>', 'the partition', parseName)
    .option('-g, --group <group>', 'the consumer group (default: none)', parseName)
    .action((queue: string, partition: string, options: ConnectionOptions & { group?: string }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const why = await queen.admin.explain(queue, options.group ?? null, partition);
        out.record(why, fieldsOf(why));
      }),
    );
  withExamples(command, ['queen-ts why orders customer-7 --group billing']);
}

function fieldsOf(why: Explanation): [string, unknown][] {
  const { lease, failures, receipts } = why;
  const leaseText = (it: NonNullable<typeof lease>): string =>
    `offsets ${it.fromOffset} to ${it.toOffset}, ${it.expired ? 'expired' : 'expires'} ${shortTime(it.expiresAt)}`;
  return [
    ['Why', why.explanation],
    ['Reason', why.reason],
    ['Until', shortTime(why.until)],
    ['Group', `${why.group} (${why.mode})`],
    ['Offsets', `cursor ${why.cursor ?? 'none'}, retained from ${why.logStart}, next ${why.tail}`],
    ['Pending', `${why.pending} (${why.inFlight} in flight, ${why.ready} ready)`],
    ['Lag', formatDuration(why.lagSeconds)],
    ['Lease', lease === null ? undefined : leaseText(lease)],
    ['Receipts', receipts ?? undefined],
    [
      'Deliveries',
      `${failures.deliveries} (${failures.failed} failed, ${failures.expired} expired)`,
    ],
    ['Dead letters', failures.deadLetters],
    ['Last error', failures.lastError ?? undefined],
  ];
}
