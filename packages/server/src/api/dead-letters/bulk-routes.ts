// Dead letters by filter: search, count, redrive and purge, each in bounded steps.

import { bodyHandler } from '../control.ts';
import {
  BAD_QUERY,
  KEY_ERRORS,
  READ_ERRORS,
  STORE_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  CountStep,
  FILTERS,
  PurgeStep,
  PurgeStepBody,
  RedriveBody,
  RedriveStep,
  SCHEMAS,
  SearchStep,
  STEP_LIMIT,
} from './bulk-schemas.ts';
import { countStep, purgeStep, redriveStep, searchStep } from './bulk.ts';

const FILTER_QUERY = Object.entries(FILTERS).map(([name, text]) => textFilter(name, text));

const IN_STEPS =
  'One request is one bounded step: repeat it with `next` as `cursor` until `next` is null. ' +
  'Messages that fail after the first step are left out.';

const COMMON = { scope: 'tenant', section: 'Dead letters', description: IN_STEPS } as const;

const ROUTES: readonly RouteRecord[] = [
  {
    ...COMMON,
    method: 'GET',
    path: '/api/v1/dead-letters/search',
    role: 'read-only',
    id: 'searchDeadLetters',
    summary: 'Lists the dead letters that match a filter.',
    query: [
      ...FILTER_QUERY,
      {
        name: 'limit',
        description: `Page size, clamped to the range 1 to ${STEP_LIMIT.max}.`,
        schema: { type: 'integer', default: STEP_LIMIT.usual },
      },
      textFilter('order', '`newest` (default) or `oldest` failure first.'),
    ],
    responses: {
      200: { description: 'One step.', schema: SearchStep, example: { messages: [], next: null } },
      400: BAD_QUERY,
    },
    errors: [...READ_ERRORS, ...KEY_ERRORS, 'bad_request'],
    handler: (edge) => (exchange) => searchStep(edge, exchange),
  },
  {
    ...COMMON,
    method: 'GET',
    path: '/api/v1/dead-letters/count',
    role: 'read-only',
    id: 'countDeadLetters',
    summary: 'Counts the dead letters that match a filter.',
    query: FILTER_QUERY,
    responses: {
      200: {
        description: 'The matches of one step. Their sum is the count.',
        schema: CountStep,
        example: { count: 12, next: null, start: '0-58' },
      },
    },
    errors: [...READ_ERRORS, 'bad_request'],
    handler: (edge) => (exchange) => countStep(edge, exchange),
  },
  {
    ...COMMON,
    method: 'POST',
    path: '/api/v1/dead-letters/redrive',
    role: 'read-write',
    id: 'redriveDeadLetters',
    input: { isDestructive: true },
    summary: 'Replays the dead letters that match a filter, oldest first.',
    takesIdempotencyKey: true,
    body: {
      schema: RedriveBody,
      isRequired: true,
      examples: {
        'to the failed group': { queue: 'orders', error: 'timeout' },
        'to another queue': { queue: 'orders', destination: { queue: 'orders-retry' } },
      },
    },
    responses: {
      200: {
        description: 'One step.',
        schema: RedriveStep,
        example: { moved: 100, duplicates: 0, next: '140-258' },
      },
    },
    errors: [...STORE_ERRORS, ...KEY_ERRORS, 'state_full'],
    handler: (edge) => bodyHandler(edge, (exchange, body) => redriveStep(edge, exchange, body)),
  },
  {
    ...COMMON,
    method: 'POST',
    path: '/api/v1/dead-letters/purge',
    role: 'admin',
    id: 'purgeMatchingDeadLetters',
    input: { isDestructive: true },
    summary: 'Deletes the dead letters that match a filter, oldest first.',
    takesIdempotencyKey: true,
    body: {
      schema: PurgeStepBody,
      isRequired: true,
      examples: { 'old ones': { queue: 'orders', to: '2026-01-01T00:00:00Z' } },
    },
    responses: {
      200: { description: 'One step.', schema: PurgeStep, example: { deleted: 12, next: null } },
    },
    errors: [...WRITE_ERRORS],
    handler: (edge) => bodyHandler(edge, (exchange, body) => purgeStep(edge, exchange, body)),
  },
];

export const DEAD_LETTER_FILTERS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
