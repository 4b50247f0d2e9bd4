// `queen-ts why`: why a group does or does not get the next message of a partition.

import { QueenError } from '@queen-ts/client';
import type { Explanation, JobStatus, Queen } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { formatBytes, formatDuration, plural } from '../conventions/text.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { pauseText, rateText } from './flow-control.ts';
import { QUEUE_MODE, requireGroups } from './lookups.ts';
import { shortTime } from './message-columns.ts';
import { keyText, slotsText } from './pool-keys.ts';

/** Adds the command. */
export function addWhy(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'why', 'explain why a partition is not being delivered')
    .argument('<queue>', 'the queue', parseName)
    .argument('<partition>', 'the partition', parseName)
    .option('-g, --group <group>', 'only this consumer group (default: every group)', parseName)
    .action((queue: string, partition: string, options: ConnectionOptions & { group?: string }) =>
      withBroker(context, options, (session) =>
        explain(session, { queue, partition, group: options.group }),
      ),
    );
  withExamples(command, [
    'queen-ts why orders customer-7',
    'queen-ts why orders customer-7 --group billing',
  ]);
}

async function explain(
  { queen, out }: Session,
  { queue, partition, group }: { queue: string; partition: string; group: string | undefined },
): Promise<void> {
  // The broker explains any name as a group that has no consumer yet.
  const rows = await requireGroups(queen, {
    queue,
    group: group === QUEUE_MODE ? undefined : group,
  });
  const named = await queen.admin.explain(queue, group ?? null, partition);
  const blocked = await blockedJobsOf(queen, queue, partition);
  const withJobs = (why: Explanation): [string, unknown][] => [
    ...fieldsOf(why),
    ...blocked
      .filter((it) => it.group === why.group)
      .map(({ id, error }): [string, unknown] => ['Blocked job', `${id}: ${error}`]),
  ];
  const blockedJobs = blocked.length === 0 ? undefined : blocked;
  if (group !== undefined) return out.record({ ...named, blockedJobs }, withJobs(named));
  const groups: Explanation[] = [];
  for (const row of rows) groups.push(await queen.admin.explain(queue, row.group, partition));
  // Scripts read the explanation for consumers without a group at the top level.
  out.record(
    { ...named, groups, blockedJobs },
    ...(groups.length === 0 ? [named] : groups).map(withJobs),
  );
}

/** The newest few. There are none for a caller that may not list jobs. */
async function blockedJobsOf(queen: Queen, queue: string, partition: string): Promise<JobStatus[]> {
  try {
    const { rows } = await queen.listJobs({ queue, partition, blocked: true, limit: 5 });
    return rows.filter(({ waitingFor }) => waitingFor === 'blocked');
  } catch (error) {
    if (error instanceof QueenError && (error.status ?? 500) < 500) return [];
    throw error;
  }
}

/** Says what an unsettled message keeps from retention. */
export function holdText({
  offset,
  messages,
  bytes,
}: NonNullable<Explanation['retentionHold']>): string {
  return `the unsettled message at offset ${offset} holds ${messages} settled (about ${formatBytes(bytes)})`;
}

function poolFieldsOf(pool: NonNullable<Explanation['pool']>): [string, unknown][] {
  return [
    ['Pool', pool.name],
    ['Key', keyText(pool.key)],
    ['Key slots', slotsText(pool)],
    ['Key rate', rateText(pool.rate) ?? undefined],
    ['Held by', pool.heldBy ?? undefined],
    ['Key paused', pool.pause ? pauseText(pool.pause) : undefined],
    ...pool.holders.map(({ queue, group, partition, slots }): [string, unknown] => [
      'Slot holder',
      `${partition} in ${queue}, group ${group ?? QUEUE_MODE} (${plural(slots, 'slot')})`,
    ]),
  ];
}

function fieldsOf(why: Explanation): [string, unknown][] {
  const { lease, holder, failures, receipts } = why;
  const leaseText = (it: NonNullable<typeof lease>): string =>
    `offsets ${it.fromOffset} to ${it.toOffset}, ${it.expired ? 'expired' : 'expires'} ${shortTime(it.expiresAt)}`;
  return [
    ['Group', `${why.group} (${why.mode})`],
    ['Why', why.explanation],
    ['Reason', why.reason],
    ['Until', shortTime(why.until)],
    ['Paused', why.pause && pauseText(why.pause)],
    ...(why.pool ? poolFieldsOf(why.pool) : []),
    ['Offsets', `cursor ${why.cursor ?? 'none'}, retained from ${why.logStart}, next ${why.tail}`],
    ['Pending', `${why.pending} (${why.inFlight} in flight, ${why.ready} ready)`],
    ['Lag', formatDuration(why.lagSeconds)],
    ['Lease', lease === null ? undefined : leaseText(lease)],
    ['Held for', holder ? formatDuration(holder.ageSeconds) : undefined],
    ['Worker', holder?.worker ?? undefined],
    ['Receipts', receipts ?? undefined],
    ['Retention', why.retentionHold && holdText(why.retentionHold)],
    [
      'Deliveries',
      `${failures.deliveries} (${failures.failed} failed, ${failures.expired} given back or expired)`,
    ],
    ['Dead letters', failures.deadLetters],
    ['Last error', failures.lastError ?? undefined],
    ['Thrown at', /^\s+at (.*)/m.exec(failures.lastErrorStack ?? '')?.[1]],
  ];
}
