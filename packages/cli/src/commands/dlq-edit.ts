// `queen-ts dlq edit`: replays one dead letter with a corrected payload.

import type { DeadLetter, DeadLetterMatches, Queen } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonArgument, withJsonArgument } from '../input/json-argument.ts';
import type { JsonArgumentOptions } from '../input/json-argument.ts';
import { requireQueue } from './lookups.ts';

interface EditOptions extends ConnectionOptions, JsonArgumentOptions {
  readonly partition: string;
  readonly offset: number;
  readonly group?: string;
  readonly onlyFailedGroup?: boolean;
}

/** Adds the command. */
export function addEdit(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'edit', 'replay one dead letter with a corrected payload')
    .argument('<queue>', 'the queue', parseName)
    .option('-p, --partition <name>', 'its partition', parseName, 'Default')
    .requiredOption('--offset <offset>', 'its offset', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('-g, --group <group>', 'its group, if several have failed it', parseName)
    .option('--only-failed-group', 'deliver it only to that group (default)')
    .option('--no-only-failed-group', 'deliver it to every group')
    .option('-y, --yes', 'accepted as by the other dlq commands; this one never asks');
  withJsonArgument(command, 'payload').action(
    (queue: string, argument: string | undefined, options: EditOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const payload = await readJsonArgument(context, argument, options);
        const { id, transactionId } = await findLetter(queen, queue, options);
        const { onlyFailedGroup } = options;
        const replayed = await queen.deadLetters.replay(id, { payload, onlyFailedGroup });
        if (replayed.result === 'duplicate') {
          throw new CliError('nothing was changed: the partition already has a replayed copy');
        }
        out.result(replayed, `Replayed "${transactionId}" with the new payload.`);
      }),
  );
  withExamples(command, [
    `queen-ts dlq edit orders -p customer-7 --offset 17 '{"total":95}'`,
    'queen-ts dlq edit orders -p customer-7 --offset 17 --file fixed.json',
  ]);
}

/** The oldest dead letter at the offset. Throws if there is none, or if several groups have one. */
async function findLetter(
  queen: Queen,
  queue: string,
  { partition, offset, group }: EditOptions,
): Promise<DeadLetter> {
  await requireQueue(queen, queue);
  const filter = { queue, partition, consumerGroup: group };
  const letters: DeadLetter[] = [];
  let cursor: string | null = null;
  do {
    const page: DeadLetterMatches = await queen.deadLetters.search(filter, {
      cursor,
      order: 'oldest',
    });
    letters.push(...page.messages.filter((letter) => letter.offset === offset));
    cursor = page.next;
  } while (cursor !== null);
  const groups = new Set(letters.map((letter) => letter.consumerGroup));
  if (groups.size > 1) {
    throw new CliError(
      `several groups have failed it: pass --group with one of ${[...groups].join(', ')}`,
    );
  }
  if (letters[0] !== undefined) return letters[0];
  const message = `partition "${partition}" has no dead letter at offset ${offset}: see \`queen-ts dlq list\``;
  throw new CliError(message, EXIT.NOTHING);
}
