// `queen-ts erase`: removes everything that the queues hold under one partition name.

import type { FoundEntity, ClearDisksStatus } from '@queen-ts/client';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import { pause } from '../conventions/pause.ts';
import { plural } from '../conventions/text.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';

/** The most queues that the broker lists at once. */
const LISTED_MAX = 1000;
const POLL_MS = 500;

const MAY_REMAIN = [
  'schedules',
  'KV rows',
  'locks',
  'ephemeral queues',
  'other partitions',
  'earlier backups',
  'the disks of a standby',
];

type Part = FoundEntity['queues'][number];

interface Options extends ConnectionOptions, ConfirmOptions {
  readonly queue?: string;
  readonly dryRun?: boolean;
  readonly wait?: boolean;
  readonly keepCopies?: boolean;
}

const COLUMNS: readonly Column<Part>[] = [
  { header: 'QUEUE', value: (row) => row.queue },
  { header: 'MESSAGES', value: (row) => row.messages },
  { header: 'DEAD-LETTERS', value: (row) => row.deadLetters },
  { header: 'TIMERS', value: (row) => row.timers },
  { header: 'STREAM-KEYS', value: (row) => row.streamKeys },
  { header: 'TRACES', value: (row) => row.traces },
];

/** Adds `erase`. */
export function addErase(program: Command, context: CliContext): void {
  const command = withYes(
    brokerCommand(program, 'erase', "remove one entity's data from all queues"),
  )
    .argument('<name>', 'the name of its partitions', parseName)
    .option('--queue <queue>', 'only in this queue', parseName)
    .option('--dry-run', 'show what there is, and remove nothing')
    .option(
      '--keep-copies',
      'accept that copies remain in queues that read with partitionBy or from several sources',
    )
    .option('--wait', "wait until the data has left every member's disk")
    .action((name: string, options: Options) =>
      withBroker(context, options, (session) => run(context, session, name, options)),
    );
  withExamples(command, [
    'queen-ts erase customer-7 --dry-run',
    'queen-ts erase customer-7 --wait',
  ]);
}

async function run(
  context: CliContext,
  session: Session,
  name: string,
  options: Options,
): Promise<void> {
  const {
    queen: { admin },
    out,
    target,
  } = session;
  const { queue, dryRun, wait } = options;
  if (dryRun && wait) throw new CliError('--dry-run removes nothing to wait for: leave out --wait');
  const find = (): Promise<FoundEntity> => admin.findEntity(name, { queue, limit: LISTED_MAX });
  let found = await find();
  if (found.queues.length === 0 && !wait)
    throw new CliError(
      `nothing is stored under "${name}"${queue === undefined ? '' : ` in a queue named "${queue}"`}`,
      EXIT.NOTHING,
    );
  if (dryRun) {
    out.list(found.queues, COLUMNS);
    if (found.truncated) out.note('More queues hold this name.');
    return;
  }
  // Index 0 starts no work. It shows a token that may not wait before anything is erased.
  if (wait) await admin.clearDisks(0);
  if (found.queues.length > 0) {
    if (out.format === 'table') out.list(found.queues, COLUMNS);
    const where = `${found.truncated ? 'more than ' : ''}${plural(found.queues.length, 'queue')}`;
    await confirm(
      context,
      options,
      `Erase "${name}" from ${where} at ${target.urls[0]}? This cannot be undone.`,
    );
  }
  const queues: Part[] = [];
  for (; ; found = await find()) {
    for (const part of found.queues)
      queues.push(
        await admin.erasePartition(part.queue, name, { keepCopies: options.keepCopies === true }),
      );
    if (!found.truncated) break;
  }
  if (wait) await awaitDisks(context, session);
  const disks = wait ? " The data has left every member's disk." : '';
  const mayRemainIn = queue === undefined ? MAY_REMAIN : ['other queues', ...MAY_REMAIN];
  out.result(
    { name, queues, disksCleared: wait === true, mayRemainIn },
    `Erased ${name} from ${plural(queues.length, 'queue')}.${disks} Its data can remain in: ${mayRemainIn.join(', ')}.`,
  );
}

async function awaitDisks(context: CliContext, { queen, out }: Session): Promise<void> {
  const signal = context.interrupts();
  let shown = '';
  let status = await queen.admin.clearDisks();
  while (!status.done) {
    const text = progressOf(status);
    if (text !== shown) out.note(text);
    shown = text;
    await pause(POLL_MS, signal);
    if (signal.aborted)
      throw new CliError(
        'the entity is erased, but may still be on a disk: repeat the command to wait',
        EXIT.BROKER,
      );
    status = await queen.admin.clearDisks(status.index);
  }
  for (const name of status.standbysBehind ?? [])
    out.note(
      `Standby ${name} did not confirm the erasure, and may still have the data: seed it anew.`,
    );
}

function progressOf({ nodesPending, nodesMissing, standbysBehind = [] }: ClearDisksStatus): string {
  const nodes = [
    ...nodesPending.map((id) => `node ${id}`),
    ...nodesMissing.map((id) => `node ${id} (not responding: start it or remove it)`),
    ...standbysBehind.map(
      (name) => `standby ${name} (has not confirmed the erasure: start it if it is down)`,
    ),
  ];
  return `Waiting for ${nodes.join(', ')}.`;
}
