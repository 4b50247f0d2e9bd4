// `queen-ts schedule`: defines, shows, pauses, runs and deletes schedules.

import type { ScheduleOptions, ScheduleResult, ScheduleRow } from '@queen-ts/client';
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
import { formatDuration } from '../conventions/text.ts';
import { addPair, parseDuration, parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonArgument } from '../input/json-argument.ts';
import { listCommand } from './list-command.ts';
import type { ListOptions } from './list-command.ts';
import { shortTime } from './message-columns.ts';

interface PutOptions
  extends
    ConnectionOptions,
    Pick<ScheduleOptions, 'priority' | 'missed' | 'skipIfUnfinished' | 'job'> {
  readonly data: string;
  readonly cron?: string;
  readonly timezone?: string;
  readonly every?: number;
  readonly partition?: string;
  readonly header?: Readonly<Record<string, string>>;
}

const ACTIONS = [
  ['pause', 'stop a schedule from firing', 'Paused'],
  ['resume', 'let a paused schedule fire again', 'Resumed'],
  ['run', "push a schedule's message now", 'Ran'],
] as const;

/** Adds the commands. */
export function addSchedule(program: Command, context: CliContext): void {
  const parent = program
    .command('schedule')
    .alias('schedules')
    .description('push messages by a cron expression or at an interval');
  addPut(parent, context);
  addReads(parent, context);

  for (const [action, description, done] of ACTIONS) {
    namedCommand(parent, action, description).action((name: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const result = await queen.schedules[action](name);
        const job = result.jobId === undefined ? '' : ` Job: ${result.jobId}.`;
        out.result(result, `${done} schedule ${name}.${job}${nextRunOf(result)}`);
      }),
    );
  }

  withYes(namedCommand(parent, 'delete', 'delete a schedule')).action(
    (name: string, options: ConnectionOptions & ConfirmOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        await confirm(context, options, `Delete schedule "${name}"?`);
        const result = await queen.schedules.delete(name);
        if (result.status === 'absent') {
          throw new CliError(`there is no schedule "${name}"`, EXIT.NOTHING);
        }
        out.result(result, `Deleted schedule ${name}.`);
      }),
  );
}

function addPut(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'put', 'create a schedule, or replace its definition')
    .argument('<name>', 'the schedule', parseName)
    .argument('<queue>', 'created when the schedule fires', parseName)
    .requiredOption('-d, --data <json>', 'the payload of each message')
    .option('--cron <expression>', 'five fields, or six with seconds in front', parseName)
    .option('--timezone <zone>', 'of --cron, such as Europe/Rome (default: UTC)', parseName)
    .addOption(
      new Option('--every <duration>', 'an interval, such as 15m')
        .argParser(parseDuration)
        .conflicts(['cron', 'timezone']),
    )
    .option('--job', 'submit a job at each run, not a plain message')
    .option('--skip-if-unfinished', 'skip a run while the last one is not settled')
    .addOption(
      new Option('--missed <policy>', 'what fires after an outage (default: latest)').choices([
        'latest',
        'all',
        'none',
      ]),
    )
    .option(
      '-p, --partition <name>',
      "the partition of the messages (default: a new schedule's name)",
      parseName,
    )
    .option('-H, --header <name=value>', 'add a header; may be repeated', addPair)
    .option(
      '--priority <number>',
      'from 0 to 9; its partition goes before lower ones',
      wholeNumber(0, 9),
    )
    .action((name: string, queue: string, options: PutOptions) => {
      const { data, partition, header: headers, priority, missed, skipIfUnfinished, job } = options;
      const schedule = {
        queue,
        partition,
        headers,
        priority,
        missed,
        skipIfUnfinished,
        job,
        ...timingOf(options),
      };
      return withBroker(context, options, async ({ queen, out }) => {
        const result = await queen.schedules.put(name, {
          ...schedule,
          payload: await readJsonArgument(context, data, {}),
        });
        const next = nextRunOf(result) || ' It is paused.';
        out.result(result, `Schedule ${name}: ${result.status}.${next}`);
      });
    });
  withExamples(command, [
    `queen-ts schedule put daily-report reports --cron '0 9 * * *' --timezone Europe/Rome -d '{}'`,
    `queen-ts schedule put heartbeat checks --every 30s --missed none -d '{}'`,
  ]);
}

function addReads(parent: Command, context: CliContext): void {
  listCommand(parent, 'list the schedules, by name', 'queen-ts schedule list')
    .option('--queue <queue>', 'only those of this queue', parseName)
    .action(({ prefix, queue, ...options }: ListOptions & { readonly queue?: string }) =>
      withBroker(context, options, ({ queen, out }) =>
        printPages<ScheduleRow>(context, out, {
          limit: options.limit,
          read: async (limit, after) => {
            const page = await queen.schedules.list({ prefix, queue, limit, after });
            return { rows: page.schedules, nextAfter: page.nextAfter };
          },
          none: 'No schedules.',
          columns: [
            { header: 'NAME', value: (row) => row.name },
            { header: 'QUEUE', value: (row) => row.queue },
            { header: 'WHEN', value: whenOf },
            {
              header: 'NEXT',
              value: (row) => (row.nextRunAt ? shortTime(row.nextRunAt) : 'paused'),
            },
            { header: 'RUNS', value: (row) => row.runs },
            { header: 'MANUAL', value: (row) => row.manualRuns ?? 0 },
            { header: 'LAST-ERROR', value: (row) => row.lastError, isElastic: true },
          ],
        }),
      ),
    );

  namedCommand(parent, 'get', 'show a schedule with its message and its next runs').action(
    (name: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const schedule = await queen.schedules.get(name);
        out.record(schedule, [
          ['Name', schedule.name],
          ['Queue', schedule.queue],
          ['Partition', schedule.partition],
          ['Priority', schedule.priority],
          ['Submits jobs', schedule.job && 'yes'],
          ['When', whenOf(schedule)],
          ['Missed runs', schedule.missed],
          ['Skipped while unfinished', schedule.skipped],
          ['Next runs', schedule.paused ? 'paused' : schedule.nextRuns.join(', ')],
          ['Last run', schedule.lastRunAt ?? 'never'],
          ['Runs', schedule.runs],
          ['Manual runs', schedule.manualRuns ?? 0],
          ['Last manual run', schedule.lastManualRunAt],
          ['Last error', schedule.lastError ?? undefined],
          ['Warning', schedule.warning],
          ['Headers', schedule.headers],
          ['Data', stringifyJson(schedule.payload)],
        ]);
      }),
  );
}

function namedCommand(parent: Command, name: string, description: string): Command {
  return withExamples(brokerCommand(parent, name, description), [
    `queen-ts schedule ${name} daily-report`,
  ]).argument('<name>', 'the schedule', parseName);
}

function timingOf({
  cron,
  timezone,
  every,
}: PutOptions): { cron: string; timezone: string | undefined } | { every: number } {
  if (cron !== undefined) return { cron, timezone };
  if (every !== undefined) return { every };
  throw new CliError('the schedule has no time: pass --cron or --every');
}

function whenOf({ cron, timezone, everyMs }: ScheduleRow): string {
  return everyMs === null ? `${cron} (${timezone})` : `every ${formatDuration(everyMs / 1000)}`;
}

function nextRunOf({ nextRuns: [next] }: ScheduleResult): string {
  return next === undefined ? '' : ` Next run: ${next}.`;
}
