// `queen-ts job submit`: submits one job and prints its id.

import type { SubmitOptions } from '@queen-ts/client';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { addPair, parseDuration, parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonArgument, withJsonArgument } from '../input/json-argument.ts';
import type { JsonArgumentOptions } from '../input/json-argument.ts';

interface Options
  extends
    ConnectionOptions,
    JsonArgumentOptions,
    Pick<SubmitOptions, 'partition' | 'key' | 'followUp' | 'delay' | 'priority' | 'dependsOn'> {
  readonly header?: Record<string, string>;
}

/** Adds the command to `job`. */
export function addSubmit(job: Command, context: CliContext): void {
  const command = brokerCommand(job, 'submit', 'submit a job and print its id')
    .argument('<queue>', 'created if it does not exist', parseName)
    .option('-p, --partition <name>', 'the partition', parseName)
    .option('-H, --header <name=value>', 'a header; may be repeated', addPair)
    .option('--key <key>', 'print the open job with this key instead, if there is one', parseName)
    .option('--follow-up', 'with --key: run once more after that job, with the newest payload')
    .option('--delay <duration>', 'keep it out of its partition this long', parseDuration)
    .option(
      '--priority <number>',
      'from 0 to 9; its partition goes before lower ones',
      wholeNumber(0, 9),
    )
    .option(
      '--depends-on <id>',
      'a job that must complete first; may be repeated',
      (id: string, ids?: string[]) => [...(ids ?? []), parseName(id)],
    );
  withExamples(withJsonArgument(command, 'payload'), [
    `queen-ts job submit reports '{"month":5}' --partition acme --priority 5`,
  ]).action((queue: string, argument: string | undefined, options: Options) =>
    withBroker(context, options, async ({ queen, out }) => {
      const payload = await readJsonArgument(context, argument, options);
      const { partition, header: headers, key, followUp, delay, priority, dependsOn } = options;
      const how = { partition, headers, key, followUp, delay, priority, dependsOn };
      const { id, created } = await queen.queue(queue).submit(payload, how);
      out.result({ id, created }, id);
    }),
  );
}
