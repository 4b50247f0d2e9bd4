// The commands of `queen-ts pool` that show, limit, pause and resume keys.

import type { PoolKey, RateLimit } from '@queen-ts/client';
import { findPoolOverride } from '@queen-ts/client/internal';
import { Option } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { formatDuration } from '../conventions/text.ts';
import { parseDuration, parseName, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import {
  limitOf,
  noteBurst,
  OFF,
  parseCountLimit,
  parseRateLimit,
  pauseText,
  rateText,
} from './flow-control.ts';
import { QUEUE_MODE } from './lookups.ts';

interface KeyOptions extends ConnectionOptions {
  readonly concurrency?: number | typeof OFF;
  readonly rate?: RateLimit | typeof OFF;
  readonly weight?: number | typeof OFF;
  readonly reset?: boolean;
}

/** A key, or the key of partitions that do not match the pattern. */
export function keyText(key: string): string {
  return key === '' ? '(no match)' : key;
}

/** The slots that a key holds, and may hold. */
export function slotsText({ slots, concurrency }: Pick<PoolKey, 'slots' | 'concurrency'>): string {
  return concurrency === null ? `${slots}` : `${slots} of ${concurrency}`;
}

/** Adds `keys`, `key`, `pause` and `resume`. */
export function addKeys(parent: Command, context: CliContext): void {
  addBusiest(parent, context);
  const declare = (name: string, summary: string, ...flags: string[]): Command =>
    withExamples(
      brokerCommand(parent, name, summary),
      flags.map((it) => `queen-ts pool ${name} llm acme${it}`),
    )
      .argument('<pool>', 'the pool', parseName)
      .argument('<key>', 'the key, or "" for the partitions that do not match the pattern');

  declare(
    'key',
    'show a key and who holds its slots, or change its limits',
    '',
    ' --concurrency 50 --weight 3',
  )
    .option('--concurrency <count>', "its slots, or off for the pool's", parseCountLimit)
    .option('--rate <rate>', "such as 100/s, or off for the pool's", parseRateLimit)
    .option('--weight <count>', 'its share of the workers, or off for 1', parseCountLimit)
    .addOption(
      new Option('--reset', 'remove its own limits and weight').conflicts([
        'concurrency',
        'rate',
        'weight',
      ]),
    )
    .action((pool: string, key: string, options: KeyOptions) =>
      withBroker(context, options, async (session) => {
        await change(session, { pool, key }, options);
        await show(session, pool, key);
      }),
    );

  declare('pause', 'stop delivery for a key; pushes go on', ' --for 15m')
    .option('--for <duration>', 'resume by itself after this time', parseDuration)
    .option('--reason <text>', 'shown with the pause')
    .action(
      (pool: string, key: string, options: ConnectionOptions & { for?: number; reason?: string }) =>
        withBroker(context, options, async ({ queen, out }) => {
          const by = context.env['USER'] ?? context.env['USERNAME'];
          const asked = { durationMs: options.for, reason: options.reason, by };
          const state = await queen.admin.pausePoolKey(pool, key, asked);
          const verb = state.changed ? 'is paused' : 'was already paused';
          out.result(
            state,
            `Key ${keyText(key)} of ${pool} ${verb}${state.pause ? ` ${pauseText(state.pause)}` : ''}.`,
          );
        }),
    );

  declare('resume', 'end the pause of a key', '').action(
    (pool: string, key: string, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const state = await queen.admin.resumePoolKey(pool, key);
        out.result(
          state,
          `Key ${keyText(key)} of ${pool} ${state.changed ? 'is resumed' : 'was not paused'}.`,
        );
      }),
  );
}

function addBusiest(parent: Command, context: CliContext): void {
  withExamples(brokerCommand(parent, 'keys', 'list the busiest keys'), ['queen-ts pool keys llm'])
    .argument('<pool>', 'the pool', parseName)
    .option('-n, --limit <count>', 'most rows', wholeNumber(1, 1000), 100)
    .option('--paused', 'list the paused keys instead, by name')
    .action((pool: string, options: ConnectionOptions & { limit: number; paused?: boolean }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { keys, activeKeys, complete } = await queen.admin.listPoolKeys(pool, {
          paused: options.paused,
          limit: options.limit,
        });
        out.list(
          keys,
          [
            { header: 'KEY', value: (row) => keyText(row.key) },
            { header: 'SLOTS', value: (row) => row.slots },
            { header: 'READY', value: (row) => row.ready },
            { header: 'UNSERVED', value: (row) => formatDuration(row.waitMs / 1000) },
            { header: 'HELD-BY', value: (row) => row.heldBy },
            { header: 'CONCURRENCY', value: (row) => row.concurrency },
            { header: 'RATE', value: (row) => rateText(row.rate) },
            { header: 'WEIGHT', value: (row) => row.weight },
          ],
          options.paused ? 'No key is paused.' : 'No key is active.',
        );
        if (activeKeys > keys.length)
          out.note(`These are the busiest of ${activeKeys} active keys.`);
        if (!complete) out.note('The leader is still finding the ready partitions.');
      }),
    );
}

/** What the command line does not name stays as it is. */
async function change(
  { queen: { admin }, out }: Session,
  { pool, key }: { pool: string; key: string },
  { concurrency, rate, weight, reset }: KeyOptions,
): Promise<void> {
  if (reset) await admin.deletePoolKey(pool, key);
  if ((concurrency ?? rate ?? weight) === undefined) return;
  const own = await findPoolOverride(admin, pool, key);
  await admin.setPoolKey(pool, key, {
    concurrency: limitOf(concurrency, own.concurrency),
    rate: limitOf(rate, own.rate),
    weight: limitOf(weight, own.weight),
  });
  noteBurst(out, '--rate', rate);
}

async function show({ queen, out }: Session, pool: string, key: string): Promise<void> {
  const use = await queen.admin.getPoolKey(pool, key);
  out.record(use, [
    ['Key', keyText(key)],
    ['Slots', slotsText(use)],
    ['Rate', rateText(use.rate) ?? OFF],
    ['Weight', use.weight],
    ['Override', use.hasOverride ? 'yes' : 'no'],
    ['Ready', use.ready],
    ['Without a delivery for', formatDuration(use.waitMs / 1000)],
    ['Held by', use.heldBy ?? undefined],
    ['Held in queue', use.heldIn?.queue],
    ['Held in group', use.heldIn?.group ?? undefined],
    ['Paused', use.pause ? pauseText(use.pause) : undefined],
  ]);
  out.section(use.holders, [
    { header: 'QUEUE', value: (row) => row.queue },
    { header: 'GROUP', value: (row) => row.group ?? QUEUE_MODE },
    { header: 'PARTITION', value: (row) => row.partition },
    { header: 'SLOTS', value: (row) => row.slots },
  ]);
}
