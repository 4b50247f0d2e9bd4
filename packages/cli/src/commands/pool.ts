// `queen-ts pool`: fair shares and limits by key, across queues.

import type { Pool, PoolDefinition, QueenError, RateLimit } from '@queen-ts/client';
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { printPages } from '../conventions/pages.ts';
import { parseCount, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import {
  limitOf,
  noteBurst,
  OFF,
  parseCountLimit,
  parseRateLimit,
  rateText,
} from './flow-control.ts';
import { QUEUE_MODE } from './lookups.ts';
import { addKeys } from './pool-keys.ts';

type Member = PoolDefinition['groups'][number];

interface SetOptions extends ConnectionOptions {
  readonly key?: string;
  readonly group?: readonly Member[];
  readonly concurrency?: number | typeof OFF;
  readonly rate?: RateLimit | typeof OFF;
  readonly totalConcurrency?: number | typeof OFF;
  readonly totalRate?: RateLimit | typeof OFF;
}

/** Adds the commands. */
export function addPool(program: Command, context: CliContext): void {
  const pool = program
    .command('pool')
    .alias('pools')
    .description('share workers fairly by key, and limit or pause a key');
  addList(pool, context);
  addSet(pool, context);
  addDelete(pool, context);
  addKeys(pool, context);
}

function addList(parent: Command, context: CliContext): void {
  withExamples(brokerCommand(parent, 'list', 'list the pools'), ['queen-ts pool list'])
    .option('-n, --limit <count>', 'most rows', parseCount, 100)
    .action((options: ConnectionOptions & { limit: number }) =>
      withBroker(context, options, ({ queen, out }) =>
        printPages(context, out, {
          limit: options.limit,
          read: async (limit, after) => {
            const { pools, next } = await queen.admin.listPools({ limit, after });
            return { rows: pools, nextAfter: next ?? null };
          },
          none: 'No pools.',
          columns: [
            { header: 'POOL', value: (row) => row.name },
            { header: 'KEY', value: (row) => row.key },
            { header: 'GROUPS', value: (row) => row.groups.length },
            { header: 'CONCURRENCY', value: (row) => row.perKey.concurrency },
            { header: 'RATE', value: (row) => rateText(row.perKey.rate) },
            { header: 'TOTAL-CONCURRENCY', value: (row) => row.total.concurrency },
            { header: 'TOTAL-RATE', value: (row) => rateText(row.total.rate) },
          ],
        }),
      ),
    );

  withExamples(brokerCommand(parent, 'show', 'show a pool with its groups'), [
    'queen-ts pool show llm',
  ])
    .argument('<pool>', 'the pool', parseName)
    .action((name: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) =>
        print(out, await queen.admin.getPool(name)),
      ),
    );
}

function addSet(parent: Command, context: CliContext): void {
  withExamples(
    brokerCommand(parent, 'set', 'create a pool, or change the settings that are named'),
    [
      "queen-ts pool set llm --key '{key}/*' --group pages=workers --concurrency 3 --rate 10/s",
      'queen-ts pool set llm --total-concurrency 200',
    ],
  )
    .argument('<pool>', 'the pool', parseName)
    .option('--key <pattern>', "where a partition's name has its key", parseName)
    .option('--group <queue=group>', 'may be repeated; together they replace the groups', addMember)
    .option('--concurrency <count>', 'slots of each key, or off', parseCountLimit)
    .option('--rate <rate>', 'of each key, such as 10/s or 10/s,burst=1, or off', parseRateLimit)
    .option('--total-concurrency <count>', 'slots of all keys, or off', parseCountLimit)
    .option('--total-rate <rate>', 'of all keys, or off', parseRateLimit)
    .action((name: string, options: SetOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const current = await queen.admin.getPool(name).catch((error: QueenError) => {
          if (error.code !== 'pool_not_found') throw error;
          return undefined;
        });
        const { pool } = await queen.admin.setPool(name, merged(current, options));
        noteBurst(out, '--rate', options.rate);
        noteBurst(out, '--total-rate', options.totalRate);
        print(out, pool);
      }),
    );
}

function addDelete(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'delete', 'delete a pool with its overrides and pauses');
  withExamples(withYes(command), ['queen-ts pool delete llm --yes'])
    .argument('<pool>', 'the pool', parseName)
    .action((name: string, options: ConnectionOptions & ConfirmOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        await queen.admin.getPool(name);
        await confirm(
          context,
          options,
          `Delete pool ${name}? Its groups go on without its limits and pauses.`,
        );
        const result = await queen.admin.deletePool(name);
        if (!result.deleted) throw new CliError(`there is no pool "${name}"`, EXIT.NOTHING);
        out.result(result, `Deleted pool ${name}.`);
      }),
    );
}

/** A queue alone means the workers that name no group. */
function addMember(text: string, earlier: readonly Member[] = []): Member[] {
  const [, queue, group = QUEUE_MODE] = /^([^=]+)(?:=(.+))?$/s.exec(text) ?? [];
  if (queue === undefined)
    throw new InvalidArgumentError('Use QUEUE=GROUP, or QUEUE for the workers that name no group.');
  return [...earlier, { queue, group: group === QUEUE_MODE ? null : group }];
}

/** Settings that the command line does not name stay as they are, also a group's own pattern. */
function merged(current: Pool | undefined, options: SetOptions): PoolDefinition {
  const key = options.key ?? current?.key;
  const groups =
    options.group?.map(
      (it) =>
        current?.groups.find(({ queue, group }) => queue === it.queue && group === it.group) ?? it,
    ) ?? current?.groups;
  if (key === undefined || groups === undefined)
    throw new CliError('there is no such pool yet: to create it, pass --key and --group');
  return {
    key,
    groups,
    perKey: {
      concurrency: limitOf(options.concurrency, current?.perKey.concurrency),
      rate: limitOf<RateLimit>(options.rate, current?.perKey.rate),
    },
    total: {
      concurrency: limitOf(options.totalConcurrency, current?.total.concurrency),
      rate: limitOf<RateLimit>(options.totalRate, current?.total.rate),
    },
  };
}

function print(out: Session['out'], pool: Pool): void {
  out.record(pool, [
    ['Pool', pool.name],
    ['Key', pool.key],
    ['Concurrency', pool.perKey.concurrency ?? OFF],
    ['Rate', rateText(pool.perKey.rate) ?? OFF],
    ['Total concurrency', pool.total.concurrency ?? OFF],
    ['Total rate', rateText(pool.total.rate) ?? OFF],
  ]);
  out.section(pool.groups, [
    { header: 'QUEUE', value: (row) => row.queue },
    { header: 'GROUP', value: (row) => row.group ?? QUEUE_MODE },
    { header: 'KEY', value: (row) => row.key ?? pool.key },
  ]);
}
