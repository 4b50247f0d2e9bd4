// `queen-ts request`: sends one request and prints the result of its handler.

import { QueenError } from '@queen-ts/client';
import { parsePayloadsWith } from '@queen-ts/client/internal';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { membersOf, RawJson, stringifyJson } from '../conventions/json.ts';
import { addPair, parseDuration, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonArgument, withJsonArgument } from '../input/json-argument.ts';
import type { JsonArgumentOptions } from '../input/json-argument.ts';
import { requireQueue } from './lookups.ts';

/** The exit codes of the ways in which a request ends without a result. */
const EXIT_CODES: Readonly<Record<string, number>> = {
  handler_failed: EXIT.USAGE,
  reply_timeout: EXIT.NOTHING,
  aborted: EXIT.INTERRUPTED,
};

interface Options extends ConnectionOptions, JsonArgumentOptions {
  readonly partition?: string;
  readonly header?: Record<string, string>;
  /** In milliseconds. */
  readonly wait?: number;
}

/** The SDK looks into a reply, but its result can stay text. */
function parseReplies(text: string): unknown {
  return parsePayloadsWith(text, (raw) => {
    const reply = JSON.parse(raw) as object;
    const result = membersOf(raw).get('result');
    return result === undefined ? reply : { ...reply, result: new RawJson(result) };
  });
}

/** Adds the command. */
export function addRequest(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'request', 'send a request and print its reply')
    .argument('<queue>', 'a queue on which a worker responds', parseName)
    .option('-p, --partition <name>', 'the partition', parseName)
    .option('-H, --header <name=value>', 'a header; may be repeated', addPair)
    .option('--wait <duration>', 'how long to wait for the reply (default: 30s)', parseDuration);
  withExamples(withJsonArgument(command, 'payload'), [
    `queen-ts request quotes '{"sku":"tea","count":3}' --wait 5s`,
  ]).action((queue: string, argument: string | undefined, options: Options) =>
    withBroker(context, { ...options, parseJson: parseReplies }, async ({ queen, out }) => {
      const payload = await readJsonArgument(context, argument, options);
      await requireQueue(queen, queue);
      const { partition, header: headers, wait: timeout } = options;
      const how = { partition, headers, timeout, signal: context.interrupts() };
      try {
        const result = (await queen.queue(queue).request(payload, how)) ?? null;
        out.result(result, stringifyJson(result));
      } catch (error) {
        if (!(error instanceof QueenError) || !Object.hasOwn(EXIT_CODES, error.code)) throw error;
        const cause = error.code === 'handler_failed' ? 'the handler failed: ' : '';
        throw new CliError(cause + error.message, EXIT_CODES[error.code]);
      }
    }),
  );
}
