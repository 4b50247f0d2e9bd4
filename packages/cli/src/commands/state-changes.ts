// The commands that change keys, locks and timers: `kv put` and `delete`, `lock release`, and `timer cancel`
// and `fire`.

import { Option } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { parseDuration, parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonArgument, withJsonArgument } from '../input/json-argument.ts';
import type { JsonArgumentOptions } from '../input/json-argument.ts';

const parseNumber = wholeNumber(0, Number.MAX_SAFE_INTEGER);

type Options = ConnectionOptions & ConfirmOptions;

interface KeyOptions extends Options, JsonArgumentOptions {
  readonly expect?: number;
  /** In milliseconds. */
  readonly ttl?: number;
  readonly forever?: boolean;
}

/** Adds `put` and `delete`. */
export function addKvChanges(kv: Command, context: CliContext): void {
  const put = keyCommand(kv, 'put', 'write one key')
    .option('--ttl <duration>', 'let it expire after this time', parseDuration)
    .addOption(new Option('--forever', 'never let it expire').conflicts('ttl'));
  withExamples(withJsonArgument(put, 'value'), [
    `queen-ts kv put carts customer-7 '{"items":3}' --ttl 1h`,
    'queen-ts kv put flags checkout --file flags.json --forever --expect 41',
  ]).action(() => {
    const [namespace, key, argument] = put.processedArgs as [string, string, string | undefined];
    const options = put.opts<KeyOptions>();
    return withBroker(context, options, async ({ queen, out }) => {
      const { ttl, forever } = options;
      if (ttl === undefined && forever !== true) throw new CliError('pass --ttl or --forever');
      const value = await readJsonArgument(context, argument, options);
      const expiry = ttl === undefined ? { forever } : { ttlSeconds: Math.ceil(ttl / 1000) };
      const result = await queen.kv.put(namespace, key, value, {
        ...expiry,
        ...conditionOf(options),
      });
      if (!result.applied) throw lostCondition(key, options);
      out.result(result, `Wrote "${key}" in ${namespace}, at version ${result.version}.`);
    });
  });

  withExamples(withYes(keyCommand(kv, 'delete', 'delete one key')), [
    'queen-ts kv delete carts customer-7 --yes',
  ]).action((namespace: string, key: string, options: KeyOptions) =>
    withBroker(context, options, async ({ queen, out }) => {
      await confirm(context, options, `Delete the key "${key}" in ${namespace}?`);
      const result = await queen.kv.delete(namespace, key, conditionOf(options));
      if (result.applied) return out.result(result, `Deleted "${key}" in ${namespace}.`);
      if (options.expect !== undefined) throw lostCondition(key, options);
      throw new CliError(`there is no key "${key}" in ${namespace}`, EXIT.NOTHING);
    }),
  );
}

/** Adds `release`. */
export function addLockChanges(lock: Command, context: CliContext): void {
  withExamples(withYes(brokerCommand(lock, 'release', 'take a lock away from its holder')), [
    'queen-ts lock release nightly-report',
  ])
    .argument('<name>', 'the lock', parseName)
    .option('--slot <number>', 'which permit of a semaphore', parseNumber)
    .action((name: string, options: Options & { readonly slot?: number }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { holders } = await queen.locks.get(name);
        const [shown, other] = holders.filter(({ slot }) => slot === (options.slot ?? slot));
        if (shown === undefined) throw new CliError(`nobody holds "${name}"`, EXIT.NOTHING);
        if (other !== undefined) {
          throw new CliError(
            `"${name}" has several holders: pass --slot, see \`queen-ts lock list\``,
          );
        }
        const from = shown.owner === null ? 'its holder' : `"${shown.owner}"`;
        const warning = 'It may go on working until its next renewal.';
        await confirm(context, options, `Take "${name}" from ${from}? ${warning}`);
        // Each renewal changes the token, so the one from before the question may be out of date.
        const current = (await queen.locks.get(name)).holders.find(
          (it) => it.slot === shown.slot && it.owner === shown.owner && it.since === shown.since,
        );
        const result = current && (await queen.locks.release(name, current));
        if (result?.released !== true) {
          throw new CliError('nothing was released: the lock has changed meanwhile', EXIT.NOTHING);
        }
        out.result(result, `Released "${name}".`);
      }),
    );
}

/** Adds `cancel` and `fire`. */
export function addTimerChanges(timer: Command, context: CliContext): void {
  const changes = [
    ['cancel', 'discard a timer and its message', 'Discard', 'Cancelled'],
    ['fire', 'push the message of a timer now', 'Push', 'Fired'],
  ] as const;
  for (const [verb, description, asked, done] of changes) {
    withExamples(withYes(brokerCommand(timer, verb, description)), [
      `queen-ts timer ${verb} reminders order-1`,
    ])
      .argument('<queue>', 'the queue', parseName)
      .argument('<key>', 'the key of the timer', parseName)
      .action((queue: string, key: string, options: Options) =>
        withBroker(context, options, async ({ queen, out }) => {
          await confirm(
            context,
            options,
            `${asked} the message of timer "${key}" for ${queue} now?`,
          );
          const result = await queen.timer(queue).key(key)[verb]();
          if (!result.ok)
            throw new CliError(`there is no timer "${key}" for ${queue}`, EXIT.NOTHING);
          const dropped = `Removed the timer "${key}", and pushed nothing: the partition already has a message with its transaction id.`;
          out.result(result, 'duplicate' in result ? dropped : `${done} the timer "${key}".`);
        }),
      );
  }
}

function keyCommand(kv: Command, name: string, description: string): Command {
  return brokerCommand(kv, name, description)
    .argument('<namespace>', 'the namespace', parseName)
    .argument('<key>', 'the key', parseName)
    .option(
      '--expect <version>',
      'only if the key has this version; 0 if it must be absent',
      parseNumber,
    );
}

function conditionOf({ expect }: KeyOptions): { readonly expect?: number } {
  return expect === undefined ? {} : { expect };
}

function lostCondition(key: string, { expect }: KeyOptions): CliError {
  const cause = expect === 0 ? 'exists already' : `does not have version ${expect}`;
  return new CliError(`nothing was changed: "${key}" ${cause}`, EXIT.NOTHING);
}
