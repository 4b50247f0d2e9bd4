// The commands that hold delivery back: `pause` and `resume` of a queue or group, and `group limit`.

import { QueenError } from '@queen-ts/client';
import type {
  FlowControl,
  FlowControlList,
  FlowControlChange,
  GroupLimits,
  PartitionPauseChange,
  Queen,
  RateLimit,
} from '@queen-ts/client';
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { durationOf, parseCount, parseDuration, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { GROUP_HELP } from './lookups.ts';
import { shortTime } from './message-columns.ts';

/** The most rows that the broker lists. */
const LISTED_MAX = 10_000;

const UNITS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 };

/** Commander replaces a null that a parser returns. */
export const OFF = 'off';

interface PauseOptions extends ConnectionOptions {
  readonly partition?: string;
  readonly for?: number;
  readonly reason?: string;
}

interface LimitOptions extends ConnectionOptions {
  readonly rate?: RateLimit | typeof OFF;
  readonly partitionRate?: RateLimit | typeof OFF;
  readonly maxInFlight?: number | typeof OFF;
}

/** The columns of pauses and limits. */
export const FLOW_COLUMNS: readonly Column<FlowControl>[] = [
  { header: 'GROUP', value: (row) => row.group ?? '(all)' },
  { header: 'RATE', value: (row) => rateText(row.rate) },
  { header: 'PARTITION-RATE', value: (row) => rateText(row.partitionRate) },
  { header: 'MAX-IN-FLIGHT', value: (row) => row.maxInFlight },
  { header: 'PAUSED', value: (row) => row.pause && pauseText(row.pause) },
];

/** Who paused, when, for how long and why. */
export function pauseText({
  by,
  at,
  until,
  reason,
}: Omit<NonNullable<FlowControl['pause']>, 'scope'>): string {
  const end = until === null ? 'until resumed' : `until ${shortTime(until)}`;
  return `${by ? `by ${by} ` : ''}at ${shortTime(at)}, ${end}${reason ? `: ${reason}` : ''}`;
}

/**
 * The pauses and limits of one queue or of all. A broker that is too old to have any gives none. It
 * refuses a `read-only` token with 403, as on every path that it does not know.
 */
export async function listFlowControls(queen: Queen, queue?: string): Promise<FlowControl[]> {
  return (await fetchFlowControls(queen, queue)).items;
}

/** The same, with the paused partitions. */
export async function fetchFlowControls(queen: Queen, queue?: string): Promise<FlowControlList> {
  try {
    return await queen.admin.listFlowControls({ queue, limit: LISTED_MAX });
  } catch (error) {
    if (error instanceof QueenError && error.status === 403) return { items: [], truncated: false };
    throw error;
  }
}

type Marked = { readonly paused?: true };

/** The last column of a listing, which it has only while a row is paused: scripts read the table by position. */
export function pausedColumn(rows: readonly Marked[]): Column<Marked>[] {
  if (!rows.some(({ paused }) => paused)) return [];
  return [{ header: 'PAUSED', value: (row) => (row.paused ? 'yes' : undefined) }];
}

/** Marks the queues or groups that a pause holds back. That of a queue also holds its groups. */
export async function withPaused<Row extends object>(
  queen: Queen,
  rows: readonly Row[],
  placeOf: (row: Row) => { readonly queue: string; readonly group?: string },
): Promise<(Row & Marked)[]> {
  const pauses = (await listFlowControls(queen)).filter(({ pause }) => pause);
  const keys = new Set(pauses.map(({ queue, group }) => JSON.stringify([queue, group])));
  return rows.map((row) => {
    const { queue, group } = placeOf(row);
    const isPaused = [null, group].some((it) => keys.has(JSON.stringify([queue, it])));
    return isPaused ? { ...row, paused: true } : row;
  });
}

/** Adds `pause` and `resume` to the command `queue` or `group`. */
export function addPauses(parent: Command, context: CliContext): void {
  const isGroup = parent.name() === 'group';
  const declare = (name: string, summary: string): Command => {
    const command = brokerCommand(parent, name, summary);
    if (isGroup) command.argument('<group>', GROUP_HELP, parseName);
    if (isGroup) command.option('--partition <name>', 'only this partition', parseName);
    return command.argument('<queue>', 'the queue', parseName);
  };
  const placeOf = ({ args }: Command): { queue: string; group: string | undefined } =>
    isGroup ? { group: args[0], queue: args[1]! } : { group: undefined, queue: args[0]! };
  const names = isGroup ? 'group pause billing orders' : 'queue pause orders';

  const pause = declare(
    'pause',
    `stop delivery to ${isGroup ? 'a group' : 'all groups'}; pushes go on`,
  )
    .option('--for <duration>', 'resume by itself after this time', parseDuration)
    .option('--reason <text>', 'shown with the pause');
  pause.action(() => {
    const options = pause.optsWithGlobals<PauseOptions>();
    return withBroker(context, options, async (session) => {
      const { queue, group } = placeOf(pause);
      const { admin } = session.queen;
      const by = context.env['USER'] ?? context.env['USERNAME'];
      const asked = { durationMs: options.for, reason: options.reason, by };
      const state = await (group
        ? options.partition
          ? admin.pausePartition(queue, group, options.partition, asked)
          : admin.pauseGroup(queue, group, asked)
        : admin.pauseQueue(queue, asked));
      const verb = state.changed ? 'is paused' : 'was already paused';
      report(
        session,
        state,
        `${subjectOf(state)} ${verb}${state.pause ? ` ${pauseText(state.pause)}` : ''}.`,
      );
    });
  });
  withExamples(pause, [`queen-ts ${names} --for 15m --reason "database migration"`]);

  const resume = declare('resume', 'end a pause');
  resume.action(() =>
    withBroker(context, resume.optsWithGlobals(), async (session) => {
      const { queue, group } = placeOf(resume);
      const { admin } = session.queen;
      const { partition } = resume.opts<PauseOptions>();
      const state = await (group
        ? partition
          ? admin.resumePartition(queue, group, partition)
          : admin.resumeGroup(queue, group)
        : admin.resumeQueue(queue));
      report(
        session,
        state,
        `${subjectOf(state)} ${state.changed ? 'is resumed' : 'was not paused'}.`,
      );
      if (state.pause) session.out.note(`Its queue is still paused ${pauseText(state.pause)}.`);
    }),
  );
  withExamples(resume, [`queen-ts ${names.replace('pause', 'resume')}`]);
}

/** Adds `group paused`. */
export function addPaused(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'paused', 'list the paused partitions')
    .argument('[queue]', 'only in this queue', parseName)
    .action((queue: string | undefined, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { partitions = [], truncated } = await queen.admin.listFlowControls({
          queue,
          limit: LISTED_MAX,
        });
        out.list(
          partitions,
          [
            { header: 'QUEUE', value: (row) => row.queue },
            { header: 'GROUP', value: (row) => row.group },
            { header: 'PARTITION', value: (row) => row.partition },
            { header: 'PAUSED', value: (row) => pauseText(row.pause) },
          ],
          'No partition is paused.',
        );
        if (truncated) out.note(`The list ends after ${LISTED_MAX} rows.`);
      }),
    );
  withExamples(command, ['queen-ts group paused orders']);
}

/** Adds `group limit`. */
export function addLimit(parent: Command, context: CliContext): void {
  const command = brokerCommand(
    parent,
    'limit',
    "show or change a group's rate and in-flight limit",
  )
    .argument('<group>', GROUP_HELP, parseName)
    .argument('<queue>', 'the queue', parseName)
    .option('--rate <rate>', 'such as 100/s, 5/10m, 100/s,burst=10, or off', parseRateLimit)
    .option('--partition-rate <rate>', 'the same for each partition', parseRateLimit)
    .option(
      '--max-in-flight <count>',
      'messages that all workers may hold, or off',
      parseCountLimit,
    )
    .action((group: string, queue: string, options: LimitOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        let state = await queen.admin.getLimits(queue, group);
        if ((options.rate ?? options.partitionRate ?? options.maxInFlight) !== undefined) {
          const changed = await queen.admin.setLimits(queue, group, merged(state, options));
          if (changed.groupCreated && changed.warning === undefined) out.note(NEW_GROUP);
          noteBurst(out, '--rate', options.rate);
          noteBurst(out, '--partition-rate', options.partitionRate);
          state = changed;
        } else if (state.warning !== undefined) out.note(state.warning);
        out.record(state, [
          ['Group', group],
          ['Queue', queue],
          ['Rate', rateText(state.rate) ?? OFF],
          ['Partition rate', rateText(state.partitionRate) ?? OFF],
          ['Max in flight', state.maxInFlight ?? OFF],
          ['In flight', state.inFlight],
          ['Paused', state.pause ? pauseText(state.pause) : undefined],
        ]);
      }),
    );
  withExamples(command, [
    'queen-ts group limit sender mails --rate 100/s --max-in-flight 20',
    'queen-ts group limit sender mails --rate off',
  ]);
}

const NEW_GROUP = 'This group has never popped from the queue: check its name.';

/** Explains the default burst of a rate that has just been set. */
export function noteBurst(out: Session['out'], flag: string, rate: LimitOptions['rate']): void {
  if (rate === undefined || rate === OFF || rate.burst !== undefined || rate.count === 1) return;
  out.note(
    `The burst defaults to the count: after a quiet time ${rate.count} start at once, and up to ${2 * rate.count} in the first period. ` +
      `For an even pace, use ${flag} ${rateText({ ...rate, burst: 1 })}.`,
  );
}

/** Limits that the command line does not name stay as they are. */
function merged(current: FlowControl, options: LimitOptions): GroupLimits {
  return {
    rate: limitOf<RateLimit>(options.rate, current.rate),
    partitionRate: limitOf<RateLimit>(options.partitionRate, current.partitionRate),
    maxInFlight: limitOf<number>(options.maxInFlight, current.maxInFlight),
  };
}

/** The limit after a flag: removed by `off`, and kept without the flag. */
export function limitOf<T>(
  given: T | typeof OFF | undefined,
  kept: T | null | undefined,
): T | null {
  return given === OFF ? null : (given ?? kept ?? null);
}

function report(
  { out }: Session,
  state: FlowControlChange | PartitionPauseChange,
  sentence: string,
): void {
  out.result(state, sentence);
  if ('groupCreated' in state && state.groupCreated && state.warning === undefined)
    out.note(NEW_GROUP);
}

function subjectOf(state: FlowControl | PartitionPauseChange): string {
  const { queue, group } = state;
  if ('partition' in state) return `Partition ${state.partition} of ${queue} for group ${group}`;
  return group === null ? `Queue ${queue}` : `Group ${group} of ${queue}`;
}

/** A count, or `off`. */
export function parseCountLimit(text: string): number | typeof OFF {
  return text === OFF ? OFF : parseCount(text);
}

/** A rate such as `100/s`, or `off`. */
export function parseRateLimit(text: string): RateLimit | typeof OFF {
  if (text === OFF) return OFF;
  const [, count, period = '', burst] = /^(\d+)\/([^,]*[a-z])(?:,burst=(\d+))?$/.exec(text) ?? [];
  const perMs = durationOf(/^[a-z]+$/.test(period) ? `1${period}` : period);
  if (perMs === undefined) {
    throw new InvalidArgumentError('Use a rate such as 100/s, 5/10m or 100/s,burst=10, or off.');
  }
  return { count: Number(count), perMs, burst: burst === undefined ? undefined : Number(burst) };
}

/** A rate as `--rate` takes it. */
export function rateText(rate: FlowControl['rate']): string | null {
  if (rate === null) return null;
  const { count, perMs, burst } = rate;
  const [unit, unitMs] = Object.entries(UNITS).find(([, ms]) => perMs % ms === 0)!;
  return `${count}/${perMs === unitMs ? '' : perMs / unitMs}${unit}${burst === count ? '' : `,burst=${burst}`}`;
}
