// `queen-ts kv` and `lock`: keys, and the holders of locks.

import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { stringifyJson } from '../conventions/json.ts';
import { printPages } from '../conventions/pages.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { listCommand } from './list-command.ts';
import type { ListOptions } from './list-command.ts';
import { shortTime } from './message-columns.ts';
import { addKvChanges, addLockChanges } from './state-changes.ts';

/** Adds the commands. */
export function addKv(program: Command, context: CliContext): void {
  const kv = program.command('kv').description('read and write the key-value store');

  withExamples(brokerCommand(kv, 'namespaces', 'list the namespaces'), [
    'queen-ts kv namespaces',
  ]).action((options: ConnectionOptions) =>
    withBroker(context, options, async ({ queen, out }) => {
      const { namespaces, truncated } = await queen.kv.namespaces();
      out.list(
        namespaces,
        [
          { header: 'NAMESPACE', value: (row) => row.namespace },
          { header: 'KEYS', value: (row) => row.keys },
        ],
        'No namespaces.',
      );
      if (truncated) out.note('There are more than the broker lists.');
    }),
  );

  listCommand(kv, 'list the keys of a namespace', 'queen-ts kv list carts --prefix customer-')
    .argument('<namespace>', 'the namespace', parseName)
    .action((namespace: string, { prefix, ...options }: ListOptions) =>
      withBroker(context, options, ({ queen, out }) =>
        printPages(context, out, {
          limit: options.limit,
          read: (limit, after) => queen.kv.list(namespace, { prefix, limit, after }),
          none: 'No keys.',
          columns: [
            { header: 'KEY', value: (row) => row.key },
            { header: 'VERSION', value: (row) => row.version },
            { header: 'EXPIRES', value: (row) => shortTime(row.expiresAt) },
            { header: 'VALUE', value: (row) => stringifyJson(row.value), isElastic: true },
          ],
        }),
      ),
    );

  withExamples(brokerCommand(kv, 'get', 'show one key'), ['queen-ts kv get carts customer-7'])
    .argument('<namespace>', 'the namespace', parseName)
    .argument('<key>', 'the key', parseName)
    .action((namespace: string, key: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const row = await queen.kv.get(namespace, key);
        if (!row.found)
          throw new CliError(`there is no key "${key}" in ${namespace}`, EXIT.NOTHING);
        out.record(row, [
          ['Key', row.key],
          ['Version', row.version],
          ['Updated', shortTime(row.updatedAt)],
          ['Expires', shortTime(row.expiresAt) ?? 'never'],
          ['Value', stringifyJson(row.value)],
        ]);
      }),
    );

  addKvChanges(kv, context);
}

/** Adds the commands. */
export function addLock(program: Command, context: CliContext): void {
  const lock = program
    .command('lock')
    .alias('locks')
    .description('list and release locks and semaphores');
  listCommand(lock, 'list who holds which lock', 'queen-ts lock list --prefix nightly').action(
    ({ prefix, ...options }: ListOptions) =>
      withBroker(context, { ...options, parseJson: JSON.parse }, ({ queen, out }) =>
        printPages(context, out, {
          limit: options.limit,
          read: async (limit, after) => {
            const { holders, nextAfter } = await queen.locks.list({ prefix, limit, after });
            return { rows: holders, nextAfter };
          },
          none: 'No lock is held.',
          columns: [
            { header: 'LOCK', value: (row) => row.name },
            { header: 'SLOT', value: (row) => row.slot },
            { header: 'OWNER', value: (row) => row.owner },
            { header: 'TOKEN', value: (row) => row.token },
            { header: 'SINCE', value: (row) => shortTime(row.since) },
            { header: 'EXPIRES', value: (row) => shortTime(row.expiresAt) },
          ],
        }),
      ),
  );
  addLockChanges(lock, context);
}
