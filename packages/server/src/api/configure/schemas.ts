// `POST /configure` (wire contract §6). The protocol package parses these bodies, and a test checks that the schemas
// agree with it.

import {
  describeDefault,
  describeOptionPlainly,
  INT32,
  QUEUE_OPTION_LIST,
  WORD_FORM,
} from '@queen-ts/protocol';
import type { QueueOptionDescriptor, ShownQueueOptions } from '@queen-ts/protocol';
import { z } from 'zod';
import { QueueRoute, Uuid, Where } from '../fields.ts';

const integer = ([min, max] = INT32) => z.int().min(min).max(max);

/** A label that is not a string counts as empty, and is never refused. */
const label = z.unknown().optional().describe('A string. Null and other types count as "".');

/** A value as responses show it. */
function shownValue(row: QueueOptionDescriptor): z.ZodType {
  if (row.type === 'integer') return integer();
  if (row.type === 'integers') return z.array(integer(row.range)).max(row.countMax);
  if (row.type === 'boolean') return z.boolean();
  return row.type === 'choice' ? z.enum(row.values) : z.string();
}

/** A value as requests may send it. */
function sentValue(row: QueueOptionDescriptor): z.ZodType {
  if (row.type === 'integer') return integer(row.range);
  if (row.type === 'integers') return z.union([shownValue(row), integer(row.range)]);
  return row.type === 'word' ? z.string().regex(WORD_FORM) : shownValue(row);
}

/** A schema for each option but the labels. */
function shapeOf(schemaOf: (row: QueueOptionDescriptor) => z.ZodType): Record<string, z.ZodType> {
  const rows = QUEUE_OPTION_LIST.filter(({ type }) => type !== 'label');
  return Object.fromEntries(rows.map((row) => [row.name, schemaOf(row)]));
}

const options = {
  ...shapeOf((row) =>
    sentValue(row)
      .nullish()
      .describe(`${describeOptionPlainly(row)} Default ${describeDefault(row)}.`),
  ),
  from: z
    .unknown()
    .optional()
    .describe(
      'The queues to read: a name, or a list of names and `{queue, where}`. Null ends the reading.',
    ),
  where: Where,
  partitionBy: z
    .string()
    .nullish()
    .describe('The partition of a copy: `same` (default), `data.<path>` or `headers.<name>`.'),
  start: z
    .enum(['now', 'all'])
    .nullish()
    .describe('Whether the retained messages of a new source are read. Default `now`.'),
  maxQueueSize: z.unknown().optional().describe('Ignored; accepted because responses include it.'),
  namespace: label,
  task: label,
};

/** Options to change; null means an option's default. */
export const QueueOptionsPatch = z.object(options);

/** The body. Without `options`, the options may stand beside `queue`. */
export const ConfigureBody = z.object({
  queue: z.string(),
  options: QueueOptionsPatch.nullish().describe(
    'If omitted or null, options are read from the top level.',
  ),
  ...options,
  namespace: label.describe('Used if it is a string and `options` does not set it.'),
  task: label.describe('Used if it is a string and `options` does not set it.'),
  mode: z
    .enum(['merge', 'replace'])
    .nullish()
    .describe('`merge` (default) keeps omitted options; `replace` resets them to their defaults.'),
  force: z
    .boolean()
    .nullish()
    .describe(
      'Confirms that `kafkaCleanup` may delete the messages from before the oldest Kafka record.',
    ),
});

/** The options as responses show them; sent back they change nothing. */
export const QueueOptions = z
  .object({
    ...shapeOf((row) =>
      row.since === undefined
        ? shownValue(row).describe(describeOptionPlainly(row))
        : shownValue(row)
            .optional()
            .describe(`${describeOptionPlainly(row)} Only when set.`),
    ),
    maxQueueSize: integer().describe('Alias of `maxSize`.'),
  })
  .describe(
    'The options of a queue. Times are in seconds unless a name or a description says otherwise.',
  ) as unknown as z.ZodType<ShownQueueOptions>;

export const ConfigureAnswer = z
  .object({
    configured: z.literal(true),
    warning: z
      .string()
      .optional()
      .describe(
        'Says that encryption was turned off, or names a retry option that does not take effect.',
      ),
    queueId: Uuid,
    partitionId: z.null(),
    queue: z.string(),
    namespace: z.string(),
    task: z.string(),
    storage: z.literal('segments'),
    options: QueueOptions,
    catchingUp: z.boolean().optional(),
    route: QueueRoute.optional(),
  })
  .describe('The queue after it was created or changed.');
