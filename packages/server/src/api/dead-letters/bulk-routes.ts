// Dead letters by filter: search, count, redrive and purge, each in bounded steps.

import { KEY_ERRORS, STORE_ERRORS } from '../../http/operation.ts';
import { feature, parameter, returns, route, takes } from '../contract/index.ts';
import type { Parameter } from '../contract/index.ts';
import * as schemas from './bulk-schemas.ts';
import { countStep, purgeStep, redriveStep, searchStep } from './bulk.ts';

const FILTER_QUERY = Object.fromEntries(
  Object.entries(schemas.FILTERS).map(([name, text]) => [name, parameter.filter(text)]),
) as Record<keyof typeof schemas.FILTERS, Parameter<string | undefined>>;

const IN_STEPS =
  'One request is one bounded step: repeat it with `next` as `cursor` until `next` is null. ' +
  'Messages that fail after the first step are left out.';

const COMMON = { description: IN_STEPS } as const;

export const DEAD_LETTER_FILTERS_API = feature(
  { section: 'Dead letters', scope: 'tenant', schemas },
  [
    route({
      ...COMMON,
      on: 'GET /api/v1/dead-letters/search',
      id: 'searchDeadLetters',
      role: 'read-only',
      summary: 'Lists the dead letters that match a filter.',
      responses: {
        200: returns(schemas.DeadLetterSearchStep, { messages: [], next: null }, 'One step.'),
      },
      errors: KEY_ERRORS,
      query: {
        ...FILTER_QUERY,
        limit: parameter.limit(schemas.STEP_LIMIT.usual, schemas.STEP_LIMIT.max),
        order: parameter.filter('`newest` (default) or `oldest` failure first.'),
      },
      handle: searchStep,
    }),
    route({
      ...COMMON,
      on: 'GET /api/v1/dead-letters/count',
      id: 'countDeadLetters',
      role: 'read-only',
      summary: 'Counts the dead letters that match a filter.',
      query: FILTER_QUERY,
      responses: {
        200: returns(
          schemas.DeadLetterCountStep,
          { count: 12, next: null, start: '0-58' },
          'The matches of one step. Their sum is the count.',
        ),
      },

      handle: countStep,
    }),
    route({
      ...COMMON,
      on: 'POST /api/v1/dead-letters/redrive',
      id: 'redriveDeadLetters',
      role: 'read-write',
      input: { isDestructive: true },
      summary: 'Replays the dead letters that match a filter, oldest first.',
      body: takes(schemas.DeadLetterRedriveBody, {
        'to the failed group': { queue: 'orders', error: 'timeout' },
        'to another queue': { queue: 'orders', destination: { queue: 'orders-retry' } },
      }),
      responses: {
        200: returns(
          schemas.DeadLetterRedriveStep,
          { moved: 100, duplicates: 0, next: '140-258' },
          'One step.',
        ),
      },
      errors: [...STORE_ERRORS, ...KEY_ERRORS, 'state_full'],
      handle: redriveStep,
    }),
    route({
      ...COMMON,
      on: 'POST /api/v1/dead-letters/purge',
      id: 'purgeMatchingDeadLetters',
      role: 'admin',
      input: { isDestructive: true },
      summary: 'Deletes the dead letters that match a filter, oldest first.',
      body: takes(schemas.DeadLetterPurgeBody, {
        'old ones': { queue: 'orders', to: '2026-01-01T00:00:00Z' },
      }),
      responses: {
        200: returns(schemas.DeadLetterPurgeStep, { deleted: 12, next: null }, 'One step.'),
      },
      handle: purgeStep,
    }),
  ],
);
