// `queen-ts job history` and `job event`: the steps and events of a task's job.

import { event } from '@queen-ts/client';
import type { HistoryItem } from '@queen-ts/client';
import { isJobOpen, timelineBars } from '@queen-ts/client/internal';
import type { TimelineBar } from '@queen-ts/client/internal';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { stringifyJson } from '../conventions/json.ts';
import { formatDuration } from '../conventions/text.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonArgument, withJsonArgument } from '../input/json-argument.ts';
import type { JsonArgumentOptions } from '../input/json-argument.ts';
import { shortTime } from './message-columns.ts';

const BAR_WIDTH = 16;

type EventOptions = ConnectionOptions & JsonArgumentOptions & { readonly id?: string };

/** Adds the commands to `job`. */
export function addHistory(job: Command, context: CliContext): void {
  withExamples(brokerCommand(job, 'history', "show a job's steps and events as a timeline"), [
    'queen-ts job history order-4711',
  ])
    .argument('<id>', 'the id of the job', parseName)
    .action((id: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const [items, { state }] = await Promise.all([
          queen.job(id).history(),
          queen.job(id).status(),
        ]);
        const bars = timelineBars(items, isJobOpen(state) ? Date.now() : undefined);
        const barOf = new Map(items.map((item, i) => [item, bars[i]!]));
        out.list(
          items,
          [
            { header: 'STARTED', value: (row) => shortTime(row.startedAt) },
            { header: 'NAME', value: (row) => row.name, isElastic: true },
            { header: 'KIND', value: (row) => row.kind },
            { header: 'STATE', value: (row) => row.state },
            { header: 'ATTEMPTS', value: (row) => row.attempts },
            { header: 'TOOK', value: (row) => tookText(barOf.get(row)!) },
            { header: 'TIMELINE', value: (row) => barText(barOf.get(row)!) },
            { header: 'OUTCOME', value: outcomeOf, isElastic: true },
          ],
          'The job has no steps or events.',
        );
      }),
    );

  const send = brokerCommand(job, 'event', 'send an event to a job that has not ended')
    .argument('<id>', 'the id of the job', parseName)
    .argument('<name>', 'the name of the event', parseName)
    .option('--id <id>', 'an event with the id of an earlier one changes nothing', parseName);
  withExamples(withJsonArgument(send, 'data'), [
    `queen-ts job event order-4711 approval '{"by":"ada"}'`,
  ]).action((id: string, name: string, argument: string | undefined, options: EventOptions) =>
    withBroker(context, options, async ({ queen, out }) => {
      const hasData = (argument ?? options.file) !== undefined;
      const data = hasData ? await readJsonArgument(context, argument, options) : undefined;
      await queen.job(id).sendEvent(event<unknown>(name), data, { id: options.id });
      out.result({ id, event: name }, `Sent the event ${name} to the job ${id}.`);
    }),
  );
}

function tookText({ durationMs: ms }: TimelineBar): string | undefined {
  if (ms === undefined) return undefined;
  return ms < 1000 ? `${ms}ms` : formatDuration(ms / 1000);
}

function barText({ from, to }: TimelineBar): string {
  const start = Math.min(BAR_WIDTH - 1, Math.floor(from * BAR_WIDTH));
  const end = Math.max(start + 1, Math.round(to * BAR_WIDTH));
  return '#'
    .repeat(end - start)
    .padStart(end, '.')
    .padEnd(BAR_WIDTH, '.');
}

function outcomeOf({ kind, state, result, error, dueAt, event: name, job }: HistoryItem): string {
  const isWaiting = state === 'waiting';
  return [
    error && `${error.name}: ${error.message}`,
    result !== undefined && stringifyJson(result),
    job && `job ${job}`,
    isWaiting && name && `for the event ${name}`,
    isWaiting && dueAt && `${kind === 'run' ? 'next attempt at' : 'until'} ${shortTime(dueAt)}`,
  ]
    .filter(Boolean)
    .join(', ');
}
