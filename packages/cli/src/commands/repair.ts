// `queen-ts group repair`, `group retry` and `queue purge`. They ask before they remove anything.

import type { RepairOptions } from '@queen-ts/client';
import { Argument } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { plural } from '../conventions/text.ts';
import { parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { GROUP_HELP, requireGroups } from './lookups.ts';

const VERBS = {
  retry: ['Retry', 'Retrying'],
  skip: ['Skip', 'Skipped'],
  dlq: ['Dead-letter', 'Dead-lettered'],
} as const;

type Options = ConnectionOptions & ConfirmOptions;

/** Adds `group repair`. */
export function addRepair(parent: Command, context: CliContext): void {
  const summary = 'retry, skip or dead-letter the message that blocks a partition';
  const command = withYes(brokerCommand(parent, 'repair', summary))
    .argument('<group>', GROUP_HELP, parseName)
    .argument('<queue>', 'the queue', parseName)
    .argument('<partition>', 'the partition', parseName)
    .addArgument(new Argument('<action>', 'what to do').choices(Object.keys(VERBS)))
    .option('--offset <n>', 'fail unless the head is here', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('--reason <text>', 'with dlq: goes into the error of the dead letter');
  command.action(() => {
    const options = command.optsWithGlobals<Options & Omit<RepairOptions, 'action'>>();
    const [group, queue, partition, action] = command.args as [
      string,
      string,
      string,
      RepairOptions['action'],
    ];
    return withBroker(context, options, async ({ queen, out }) => {
      const why = await queen.admin.explain(queue, group, partition);
      if (why.headOffset === undefined) await requireGroups(queen, { queue, group });
      if (why.pending === 0)
        throw new CliError(`nothing is pending in "${partition}"`, EXIT.NOTHING);
      // The offset makes sure that the repair hits the message that the question named.
      const offset = options.offset ?? why.headOffset;
      const isHeld = why.inFlight > 0;
      if (action !== 'retry' || isHeld) {
        const held = isHeld ? ' A worker that holds it will lose it.' : '';
        const head = offset === undefined ? 'the head' : `offset ${offset}`;
        const question = `${VERBS[action][0]} ${head} of "${partition}" for group "${group}"?`;
        await confirm(context, options, question + held);
      }
      const asked = { action, offset, reason: options.reason };
      const done = await queen.admin.repair(queue, group, partition, asked);
      out.result(done, `${VERBS[action][1]} offset ${done.offset} of ${partition}.`);
      // A repair ends the pause that a failure has caused.
      const pause = why.pause && (await queen.admin.explain(queue, group, partition)).pause;
      if (pause)
        out.note(
          `The ${pause.partitionOnly ? 'partition' : pause.scope} is paused, so nothing is delivered yet.`,
        );
    });
  });
  withExamples(command, [
    'queen-ts group repair billing orders customer-7 retry',
    'queen-ts group repair billing orders customer-7 dlq --reason "unknown currency"',
  ]);
}

/** Adds `group retry`. */
export function addRetry(parent: Command, context: CliContext): void {
  const command = brokerCommand(
    parent,
    'retry',
    'end all backoffs of a group, and its pauses after failures',
  )
    .argument('<group>', GROUP_HELP, parseName)
    .argument('<queue>', 'the queue', parseName)
    .action((group: string, queue: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const result = await queen.admin.retryGroup(queue, group);
        out.result(
          result,
          `Ended ${plural(result.retried, 'backoff')} of group ${group} in ${queue}.`,
        );
      }),
    );
  withExamples(command, ['queen-ts group retry billing orders']);
}

/** Adds `queue purge`. */
export function addPurge(parent: Command, context: CliContext): void {
  const summary = "remove a queue's messages, and keep its options and groups";
  const command = withYes(brokerCommand(parent, 'purge', summary))
    .argument('<queue>', 'the queue', parseName)
    .option('--dead-letters', 'remove its dead letters too')
    .option('--dry-run', 'count, and remove nothing')
    .action((queue: string, options: Options & { deadLetters?: boolean; dryRun?: boolean }) =>
      withBroker(context, options, async ({ queen, out, target }) => {
        const { deadLetters } = options;
        let result = await queen.admin.purgeQueue(queue, { deadLetters, dryRun: true });
        const content = (): string =>
          plural(result.messages, 'message') +
          (deadLetters ? ` and ${plural(result.deadLetters, 'dead letter')}` : '');
        if (options.dryRun !== true) {
          const question = `Remove ${content()} from queue "${queue}" at ${target.urls[0]}?`;
          await confirm(context, options, question);
          result = await queen.admin.purgeQueue(queue, { deadLetters });
        }
        out.result(
          result,
          `${result.dryRun ? 'Would remove' : 'Removed'} ${content()} from ${queue}.`,
        );
        if (result.deadLettersKept === 0) return;
        out.note(
          `Kept: ${plural(result.deadLettersKept, 'dead letter')}. --dead-letters removes them.`,
        );
      }),
    );
  withExamples(command, ['queen-ts queue purge orders --dead-letters']);
}
