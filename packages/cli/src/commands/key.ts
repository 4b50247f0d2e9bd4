// `queen-ts key`: creates, rotates and revokes keys, blocks subjects, and mints client tokens.

import type { Grant, KeyPolicy, Queen } from '@queen-ts/client';
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { parseDuration, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { shortTime } from './message-columns.ts';

const GRANT = `--grant '{"queue":"orders","partition":"{sub}","ops":["read"]}'`;

type KeyRow = Awaited<ReturnType<Queen['keys']['list']>>[number];

interface PolicyOptions extends ConnectionOptions {
  readonly grant: readonly Grant[];
  readonly keyRate?: number;
  readonly keyBurst?: number;
  readonly subRate?: number;
  readonly subBurst?: number;
  readonly maxTtl?: number;
}

/** Adds the commands. */
export function addKey(program: Command, context: CliContext): void {
  const parent = program
    .command('key')
    .alias('keys')
    .description('manage keys and their client tokens');
  withPolicy(named(parent, 'create', 'create a key, and print its secret', GRANT))
    .option('--for-tenant <name>', 'the tenant of the key', parseName)
    .action((name: string, options: PolicyOptions & { readonly forTenant?: string }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const key = await queen.keys.create({
          name,
          cluster_id: options.forTenant,
          ...policyOf(options),
        });
        out.result(key, key.secret);
        out.note(`Created key ${name} with the id ${key.id}. Its secret cannot be shown again.`);
      }),
    );
  addList(parent, context);
  withPolicy(named(parent, 'policy', 'replace the grants and limits of a key', GRANT)).action(
    (name: string, options: PolicyOptions) =>
      withKey(context, name, options, async ({ queen, out }, { id }) => {
        await queen.keys.setPolicy(id, policyOf(options));
        out.result({ id }, `Replaced the policy of key ${name}.`);
      }),
  );
  named(parent, 'rotate', 'replace the secret of a key, and print the new one', '--grace 1h')
    .option('--grace <duration>', 'how long the old secret still works (default: 0)', parseSeconds)
    .action((name: string, options: ConnectionOptions & { readonly grace?: number }) =>
      withKey(context, name, options, async ({ queen, out }, { id }) => {
        const { secret } = await queen.keys.rotate(id, { graceSeconds: options.grace });
        out.result({ id, secret }, secret);
      }),
    );
  withYes(named(parent, 'revoke', 'end a key and all its tokens')).action(
    (name: string, options: ConnectionOptions & ConfirmOptions) =>
      withKey(context, name, options, async ({ queen, out }, { id }) => {
        await confirm(context, options, `Revoke key "${name}" and all its tokens?`);
        await queen.keys.revoke(id);
        out.result({ id }, `Revoked key ${name}.`);
      }),
  );
  addSubjects(parent, context);
}

function addSubjects(parent: Command, context: CliContext): void {
  named(parent, 'mint', 'print a client token', 'order-7 --ttl 10m')
    .argument('<sub>', 'the subject', parseName)
    .option('--ttl <duration>', 'its lifetime (default: 1h)', parseSeconds)
    .action((key: string, sub: string, options: ConnectionOptions & { readonly ttl?: number }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const minted = await queen.tokens.mint({ key, sub, ttlSeconds: options.ttl });
        out.result(minted, minted.token);
      }),
    );
  named(parent, 'block', 'refuse the tokens of a subject', 'order-7')
    .argument('<sub>', 'the subject', parseName)
    .option('--reason <text>', 'shown in the list of blocks', parseName)
    .action(
      (name: string, sub: string, options: ConnectionOptions & { readonly reason?: string }) =>
        withKey(context, name, options, async ({ queen, out }, { id }) => {
          await queen.keys.block(id, sub, options.reason);
          out.result({ id, sub }, `Blocked ${sub}.`);
        }),
    );
  named(parent, 'unblock', 'end the block of a subject', 'order-7')
    .argument('<sub>', 'the subject', parseName)
    .action((name: string, sub: string, options: ConnectionOptions) =>
      withKey(context, name, options, async ({ queen, out }, { id }) => {
        if (!(await queen.keys.unblock(id, sub)))
          throw new CliError(`"${sub}" is not blocked`, EXIT.NOTHING);
        out.result({ id, sub }, `Unblocked ${sub}.`);
      }),
    );
  named(parent, 'blocks', 'list the blocked subjects of a key').action(
    (name: string, options: ConnectionOptions) =>
      withKey(context, name, options, async ({ queen, out }, { id, cluster_id }) => {
        const blocks = (await queen.keys.blocks(cluster_id)).filter(({ key }) => key === id);
        out.list(
          blocks,
          [
            { header: 'SUBJECT', value: (row) => row.sub },
            { header: 'SINCE', value: (row) => shortTime(row.at) },
            { header: 'REASON', value: (row) => row.reason, isElastic: true },
          ],
          'No subject is blocked.',
        );
      }),
  );
}

function addList(parent: Command, context: CliContext): void {
  withExamples(brokerCommand(parent, 'list', 'list the keys, oldest first'), [
    'queen-ts key list',
  ]).action((options: ConnectionOptions) =>
    withBroker(context, options, async ({ queen, out }) => {
      out.list(
        await queen.keys.list(),
        [
          { header: 'NAME', value: (row) => row.name },
          { header: 'ID', value: (row) => row.id },
          { header: 'BLOCKED', value: (row) => row.blocked },
          { header: 'GRANTS', value: (row) => JSON.stringify(row.grants), isElastic: true },
        ],
        'No keys.',
      );
    }),
  );
}

function named(parent: Command, name: string, description: string, example = ''): Command {
  return withExamples(brokerCommand(parent, name, description), [
    `queen-ts key ${name} shop ${example}`.trim(),
  ]).argument('<key>', 'the name of the key, or its id', parseName);
}

function withKey(
  context: CliContext,
  name: string,
  options: ConnectionOptions,
  act: (session: Session, key: KeyRow) => Promise<void>,
): Promise<void> {
  return withBroker(context, options, async (session) =>
    act(session, await findKey(session.queen, name)),
  );
}

function withPolicy(command: Command): Command {
  return command
    .requiredOption('-g, --grant <json>', 'what the key may reach; may be repeated', addGrant)
    .option('--key-rate <n>', 'requests a second of the whole key, on each node', parseRate)
    .option('--key-burst <n>', 'default: its rate', parseRate)
    .option('--sub-rate <n>', 'requests a second of each subject, on each node', parseRate)
    .option('--sub-burst <n>', 'default: its rate', parseRate)
    .option('--max-ttl <duration>', 'the longest lifetime of a token (default: 1d)', parseSeconds);
}

function policyOf({
  grant,
  keyRate,
  keyBurst,
  subRate,
  subBurst,
  maxTtl,
}: PolicyOptions): KeyPolicy {
  const limits = { key_rps: keyRate, key_burst: keyBurst, sub_rps: subRate, sub_burst: subBurst };
  return { grants: grant, limits, token_ttl_max_s: maxTtl };
}

async function findKey(queen: Queen, wanted: string): Promise<KeyRow> {
  const [key, other] = (await queen.keys.list()).filter(
    ({ id, name }) => id === wanted || name === wanted,
  );
  if (key === undefined) throw new CliError(`there is no key "${wanted}"`, EXIT.NOTHING);
  if (other !== undefined)
    throw new CliError(`several keys are named "${wanted}": pass an id of "queen-ts key list"`);
  return key;
}

function addGrant(text: string, grants: readonly Grant[] = []): readonly Grant[] {
  try {
    return [...grants, JSON.parse(text) as Grant];
  } catch {
    throw new InvalidArgumentError(`Use JSON, as in ${GRANT}.`);
  }
}

function parseRate(text: string): number {
  if (/^[1-9]\d{0,6}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Use a whole number from 1 on.');
}

function parseSeconds(text: string): number {
  return Math.ceil(parseDuration(text) / 1000);
}
