// The table of queue options in the forms that the SDK, the command line, the console and the reference need.

import {
  CONFIGURED_QUEUE_DEFAULTS,
  describeDefault,
  describeOption,
  describeOptionPlainly,
  offValueOf,
  PRESETS,
  QUEUE_OPTION_LIST,
} from '@queen-ts/protocol';

/** The options in `QUEUE_DEFAULTS`, which are those of Queen MQ's client. */
const IN_QUEUE_DEFAULTS = [
  'leaseTime',
  'retryLimit',
  'priority',
  'delayedProcessing',
  'windowBuffer',
  'maxSize',
  'retentionSeconds',
  'completedRetentionSeconds',
  'encryptionEnabled',
];

/** The code of `queue-defaults.ts`. Its first two constants are part of every program that uses the SDK. */
export function renderDefaults(): string {
  const retries = ['retryLimit', 'backoffMs', 'backoffJitterPercent', 'maxExpiries'];
  return `/** The broker's defaults for a configured queue. \`create()\` replaces \`retryLimit\` in a new one. */
export const QUEUE_DEFAULTS = Object.freeze(${JSON.stringify(CONFIGURED_QUEUE_DEFAULTS, IN_QUEUE_DEFAULTS)});

/** The retries of the presets. */
export const PRESET_RETRIES = ${JSON.stringify(PRESETS.jobs, retries)} as const;

/** The defaults that each preset replaces. */
export const PRESET_DEFAULTS = ${JSON.stringify(PRESETS)} as const;`;
}

/** The code of `option-table.ts`, which only the command line and the console use. */
export function renderTable(): string {
  const options = QUEUE_OPTION_LIST.filter(({ type }) => type !== 'label');
  // `export` writes options in this order: the preset first, and those of a topic together.
  const topicPlace = options.findIndex(({ section }) => section === 'kafka');
  const placeOf = (row) =>
    ({ presets: -1, kafka: topicPlace })[row.section] ?? options.indexOf(row);
  const rows = options
    .toSorted((a, b) => placeOf(a) - placeOf(b))
    .map((row) => [
      row.name,
      {
        default: row.default ?? row.implied ?? offValueOf(row),
        values: row.values,
        clamp: row.clamp,
        needs: row.needs,
        mayRemove: row.mayRemove,
        section: row.section,
        text: describeOptionPlainly(row).replaceAll('`', ''),
      },
    ]);
  const sections = new Set(rows.map(([, { section }]) => JSON.stringify(section)));
  return `import type { QueueOptions } from '../admin/responses.ts';

export interface QueueOptionRow {
  /** The value of a configured queue that does not set the option. It also gives the option's type. */
  readonly default: number | boolean | string | readonly number[] | null;
  /** The words that the option takes. */
  readonly values?: readonly string[];
  /** The broker stores the nearest bound for a value outside these. */
  readonly clamp?: readonly [min: number, max: number];
  /** It has an effect only if one of these options also differs from its default. */
  readonly needs?: readonly (keyof QueueOptions)[];
  /** A change can remove stored messages. */
  readonly mayRemove?: true;
  /** An \`unused\` option is stored, but has no effect. */
  readonly section: ${[...sections].join(' | ')};
  readonly text: string;
}

/** The preset comes first, because the defaults of the others depend on it. */
export const QUEUE_OPTION_ROWS: Readonly<Record<keyof QueueOptions, QueueOptionRow>> =
  ${JSON.stringify(Object.fromEntries(rows))};`;
}

/** Rewrites the table below each marker of the reference. Throws when a section has no marker. */
export function renderReference(page: string): string {
  let text = page;
  for (const [section, rows] of Map.groupBy(QUEUE_OPTION_LIST, (row) => row.section)) {
    const marker = `<!-- \`npm run openapi\` generates this table: ${section} -->`;
    const [before, after] = text.split(marker);
    if (after === undefined) throw new Error(`the reference of queue options lacks ${marker}`);
    const lines = rows.map((row) => {
      const usual = describeDefault(row).replace(/^".*"$/, '`$&`');
      return `| \`${row.name}\` | ${usual} | ${describeOption(row)} |\n`;
    });
    const head = '| Option | Default | Meaning |\n| - | - | - |\n';
    text = `${before}${marker}\n\n${head}${lines.join('')}${after.replace(/^\s*(\|.*\n)+/, '')}`;
  }
  return text;
}
