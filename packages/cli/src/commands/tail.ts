// `queen-ts tail`: the newest messages of a queue. It reads by offset, so it needs no group, takes no
// lease and changes nothing.

import { Option } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { pause } from '../conventions/pause.ts';
import { parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { requireQueue } from './lookups.ts';
import { STORED_COLUMNS } from './message-columns.ts';
import { QueueReader } from './queue-reader.ts';

const POLL_MS = 250;

interface TailOptions extends ConnectionOptions {
  readonly partition?: string;
  readonly limit: number;
  readonly all?: boolean;
  readonly follow?: boolean;
}

/** Adds the command. */
export function addTail(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'tail', 'print the newest messages without consuming them')
    .argument('<queue>', 'the queue', parseName)
    .option('-p, --partition <name>', 'only this partition', parseName)
    .option('-n, --limit <count>', 'how many to begin with', wholeNumber(0, 100_000), 10)
    .addOption(new Option('--all', 'begin with every retained message').conflicts('limit'))
    .option('-f, --follow', 'go on printing new messages until Ctrl-C')
    .action((queue: string, options: TailOptions) =>
      withBroker(context, options, (session) => tail(context, session, queue, options)),
    );
  withExamples(command, [
    'queen-ts tail orders --follow',
    'queen-ts tail orders --partition customer-7 --all -o ndjson',
  ]);
}

async function tail(
  context: CliContext,
  { queen, out }: Session,
  queue: string,
  { partition, limit, all = false, follow = false }: TailOptions,
): Promise<void> {
  await requireQueue(queen, queue);
  const reader = new QueueReader(queen.queue(queue), partition);
  const signal = context.interrupts();
  const stream = out.stream(STORED_COLUMNS);
  const printNew = async (): Promise<void> => {
    for await (const messages of reader.readNew()) {
      stream.write(messages);
      if (!(await context.drainOut()) || signal.aborted) return;
    }
  };
  if (all) await printNew();
  else stream.write(await reader.readLast(limit));
  while ((follow || reader.isBehind) && !signal.aborted) {
    await pause(POLL_MS, signal);
    await printNew();
  }
  const count = stream.end(follow ? undefined : 'No messages.');
  if (follow) return;
  if (signal.aborted) context.setExitCode(EXIT.INTERRUPTED);
  else if (count === 0) context.setExitCode(EXIT.NOTHING);
}
