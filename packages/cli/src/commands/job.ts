// `queen-ts job`: submitted jobs.

import type { JobFilter, JobListOptions, JobRemovalOptions, JobStatus } from '@queen-ts/client';
import { JOB_STATES, isJobOpen } from '@queen-ts/client/internal';
import { Option } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { stringifyJson } from '../conventions/json.ts';
import { printPages } from '../conventions/pages.ts';
import { parseCount, parseDuration, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { addHistory } from './job-history.ts';
import { addSubmit } from './job-submit.ts';
import { shortTime } from './message-columns.ts';

const ID = 'fe408a7c31d2k3v9b07qe001';

/** Adds the commands. */
export function addJob(program: Command, context: CliContext): void {
  const job = program
    .command('job')
    .alias('jobs')
    .description('submit, list, count, show, retry, cancel and remove jobs');
  addSubmit(job, context);
  addLists(job, context);
  addGet(job, context);
  addHistory(job, context);
  addChanges(job, context);
  addRemove(job, context);
}

function withPartitions(command: Command): Command {
  return command
    .option('-p, --partition <name>', 'only in this partition', parseName)
    .option('--partition-prefix <text>', 'only in partitions that start with this', parseName);
}

function filterOf({ queue, partition, partitionPrefix }: JobFilter): JobFilter {
  return { queue, partition, partitionPrefix };
}

function addLists(job: Command, context: CliContext): void {
  withExamples(withPartitions(brokerCommand(job, 'list', 'list jobs, newest first')), [
    'queen-ts job list --queue reports --state failed',
  ])
    .option('--queue <queue>', 'only in this queue', parseName)
    .addOption(new Option('--state <state>', 'only in this state').choices(JOB_STATES))
    .option('--parent <id>', 'only the children of this job', parseName)
    .option('--blocked', 'only the jobs whose code cannot go on')
    .option('-n, --limit <count>', 'most rows', parseCount, 100)
    .action((options: ConnectionOptions & JobListOptions & { limit: number }) =>
      withBroker(context, options, ({ queen, out }) =>
        printPages(context, out, {
          limit: options.limit,
          read: (limit, after) => {
            const { state, parent, blocked } = options;
            return queen.listJobs({ ...filterOf(options), state, parent, blocked, limit, after });
          },
          none: 'No jobs.',
          columns: [
            { header: 'ID', value: (row) => row.id },
            { header: 'QUEUE', value: (row) => row.queue },
            { header: 'STATE', value: (row) => stateOf(row) },
            { header: 'UPDATED', value: (row) => shortTime(row.updatedAt) },
            { header: 'PROGRESS', value: (row) => jsonOf(row.progress), isElastic: true },
            { header: 'ATTEMPTS', value: (row) => row.attempts },
            { header: 'ERROR', value: (row) => row.error, isElastic: true },
          ],
        }),
      ),
    );

  withExamples(withPartitions(brokerCommand(job, 'counts', 'count jobs by state')), [
    'queen-ts job counts --queue reports --partition-prefix acme/',
  ])
    .option('--queue <queue>', 'only in this queue', parseName)
    .action((options: ConnectionOptions & JobFilter) =>
      withBroker(context, options, async ({ queen, out }) => {
        const counts = await queen.countJobs({ ...filterOf(options), withLeaseExpired: true });
        out.record(
          counts,
          JOB_STATES.map((state) => [
            state,
            state === 'running' && counts.leaseExpired
              ? `${counts.running} (${counts.leaseExpired} with an expired lease)`
              : counts[state],
          ]),
        );
      }),
    );
}

function addGet(job: Command, context: CliContext): void {
  withExamples(brokerCommand(job, 'get', 'show a job with its result'), [`queen-ts job get ${ID}`])
    .alias('show')
    .argument('<id>', 'the id of the job', parseName)
    .option('--payload', 'also show its payload')
    .action((id: string, options: ConnectionOptions & { payload?: boolean }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const status = await queen.job(id).status({ payload: options.payload });
        out.record(status, [
          ['Id', status.id],
          ['State', stateOf(status)],
          ['Queue', status.queue],
          ['Partition', status.partition],
          ['Group', status.group],
          ['Key', status.key],
          ['Waiting for', status.waitingFor],
          ['Depends on', status.dependsOn?.join(', ')],
          ['Wakes', status.wakeAt],
          ['Parent', status.parent],
          ['Attempts', status.attempts],
          ['Submitted', status.submittedAt],
          ['Due', status.dueAt],
          ['Deadline', status.deadlineAt],
          ['Started', status.startedAt],
          ['Finished', status.finishedAt],
          ['Updated', status.updatedAt],
          ['Payload', jsonOf(status.payload)],
          ['Progress', jsonOf(status.progress)],
          ['Result', jsonOf(status.result)],
          ['Error', status.error],
          ['Undos owed', status.undosOwed],
          ['Undos skipped', status.undosSkipped?.join(', ')],
          ['History', status.historyLength ? `queen-ts job history ${id}` : undefined],
          ['Repair', repairOf(status)],
        ]);
        out.section(status.errorStack?.split('\n') ?? [], [
          { header: 'STACK', value: (line) => line },
        ]);
      }),
    );
}

function addChanges(job: Command, context: CliContext): void {
  withExamples(brokerCommand(job, 'retry', 'run a failed or blocked job again'), [
    `queen-ts job retry ${ID} --dependents`,
    `queen-ts job retry ${ID}`,
  ])
    .argument('<id>', 'the id of the job', parseName)
    .option('--dependents', 'also open the dependent jobs that failed with it')
    .option('--force', 'let a blocked job go on without the stored step that blocks it')
    .action((id: string, options: ConnectionOptions & { dependents?: boolean; force?: boolean }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const [handle, { dependents, force }] = [queen.job(id), options];
        const { hasDependents } = await handle.status();
        const { retried } = await queen.admin.call('POST /api/v1/jobs/:jobId/retry', {
          params: { jobId: id },
          query: { dependents, force },
        });
        if (retried) {
          const rest = dependents
            ? ', and the jobs that failed with it'
            : hasDependents
              ? `. For the jobs that failed with it, run \`queen-ts job retry ${id} --dependents\``
              : '';
          return out.result({ id, retried }, `Retried the job ${id}${rest}.`);
        }
        const status = await handle.status();
        if (!dependents || !(isJobOpen(status.state) || status.state === 'completed'))
          throw new CliError(whyNoRetry(status), EXIT.NOTHING);
        const text = `The job ${id} is ${status.state}. Retried any job that had failed with it.`;
        out.result({ id, retried }, text);
      }),
    );

  withExamples(withYes(brokerCommand(job, 'cancel', 'cancel a job that has not ended')), [
    `queen-ts job cancel ${ID} --yes`,
  ])
    .argument('<id>', 'the id of the job', parseName)
    .option('--force', 'also end the lease that holds it, and let no task compensate')
    .action((id: string, options: ConnectionOptions & ConfirmOptions & { force?: boolean }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const handle = queen.job(id);
        const { queue } = await handle.status();
        await confirm(context, options, `Cancel the job ${id} in ${queue}?`);
        const isCancelled = await handle.cancel({ force: options.force });
        const { state, cancelRequested } = await handle.status();
        if (!isCancelled) throw new CliError(`the job has already ended as ${state}`, EXIT.NOTHING);
        const rest = ' It is still open while its task compensates: --force ends it at once.';
        const text = `Cancelled the job ${id}.${cancelRequested ? rest : ''}`;
        out.result({ id, state, cancelRequested }, text);
      }),
    );
}

function addRemove(job: Command, context: CliContext): void {
  const ends = JOB_STATES.filter((it) => !isJobOpen(it));
  withExamples(
    withYes(withPartitions(brokerCommand(job, 'remove', 'remove the records of finished jobs'))),
    ['queen-ts job remove --queue reports --state completed --older-than 1h --yes'],
  )
    .requiredOption('--queue <queue>', 'their queue', parseName)
    .addOption(new Option('--state <state>', 'only in this state').choices(ends))
    .option(
      '--older-than <duration>',
      'only those that ended at least this long ago',
      parseDuration,
    )
    .action(
      (options: ConnectionOptions & ConfirmOptions & JobRemovalOptions & { olderThan?: number }) =>
        withBroker(context, options, async ({ queen, out }) => {
          const { queue, partition, partitionPrefix, state, olderThan } = options;
          const where = [
            queue,
            partition && `partition ${partition}`,
            partitionPrefix && `partitions that start with ${partitionPrefix}`,
          ]
            .filter(Boolean)
            .join(', ');
          const age = olderThan ? ` that ended at least ${Math.ceil(olderThan / 1000)} s ago` : '';
          const question = `Remove the records and results of the ${state ?? 'finished'} jobs in ${where}${age}?`;
          await confirm(context, options, question);
          const { removed, kept } = await queen.removeJobs({
            ...filterOf(options),
            queue,
            state,
            olderThan,
          });
          const rest = kept === 0 ? '' : `; ${kept} still needed`;
          if (removed === 0) throw new CliError(`no record was removed${rest}`, EXIT.NOTHING);
          out.result(
            { removed, kept },
            `Removed ${removed} record${removed === 1 ? '' : 's'}${rest}.`,
          );
        }),
    );
}

function stateOf({ state, leaseExpired, cancelRequested, waitingFor }: JobStatus): string {
  if (waitingFor === 'blocked') return `${state} (blocked)`;
  if (leaseExpired) return `${state} (lease expired)`;
  return cancelRequested ? `${state} (cancelling)` : state;
}

function repairOf(status: JobStatus): string | undefined {
  const { id, state, failedWith, hasDependents, compensated, parent } = status;
  if (status.waitingFor === 'blocked')
    return status.error?.includes('[history_mismatch]')
      ? `roll its code back, and start a worker. Or give the stored step up: queen-ts job retry ${id} --force`
      : `remove the cause, and then: queen-ts job retry ${id}`;
  if (state !== 'failed' || failedWith === 'dependency' || compensated) return undefined;
  // A child that a task has called runs again with its parent.
  if (parent !== undefined) return `queen-ts job get ${parent}`;
  return `queen-ts job retry ${id}${hasDependents ? ' --dependents' : ''}`;
}

function whyNoRetry({ state, key, failedWith }: JobStatus): string {
  if (failedWith === 'dependency')
    return 'the job has failed with a dependency, which has not run again or is gone: retry that one with --dependents';
  if (state === 'failed' && key !== undefined)
    return 'the job was not retried: an open job has its key, or it has no dead letter to replay';
  return state === 'failed'
    ? 'the job has no dead letter to replay: submit it again'
    : `the job is ${state}, and only a failed or blocked one can be retried`;
}

function jsonOf(value: unknown): string | undefined {
  return value === undefined ? undefined : stringifyJson(value);
}
