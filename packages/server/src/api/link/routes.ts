// The routes of a standby and of its source.

import { BAD_QUERY, flagParameter, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import { BACKUP_TYPE, BYTES_PER_SECOND, refuseTenants } from '../backup/backup.ts';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { MILLISECONDS, QUEUE_ID } from '../examples.ts';
import type { Feature, Handler, RouteRecord } from '../route.ts';
import { liftFence, promote, raiseFence, showLink } from './link.ts';
import { LinkSource, LinkStatus, SCHEMAS } from './schemas.ts';
import { entriesHandler, fenceHandler, partHandler, seedHandler, sourceHandler } from './source.ts';

const ADMIN = { role: 'admin', scope: 'cluster', section: 'Standby' } as const;

/** These routes check the link token themselves. */
const FOR_MIRRORS = {
  method: 'GET',
  role: 'public',
  scope: 'cluster',
  section: 'Standby',
  description: 'For mirrors. It needs the header `Queen-Link-Token`.',
  errors: [
    ...READ_ERRORS,
    'internal_only',
    'standby',
    'overloaded',
    'outcome_unknown',
    'not_supported',
  ],
} as const;

const PRIMARY = {
  role: 'primary',
  leader: true,
  generation: 0,
  readers: [{ name: 'standby-1', after: 4170, idleMs: 300, lost: false }],
  holding: true,
};

const FENCED = { ...PRIMARY, role: 'fenced', fence: { index: 4182, successors: [] } };

const PROMOTED = {
  ...PRIMARY,
  role: 'promoted',
  generation: 1,
  readers: [],
  holding: false,
  source: QUEUE_ID,
  sinceUs: 1_769_860_801_000_000,
  position: { index: 4183, term: 3, nowUs: 1_769_860_800_000_000 },
  copiedUntil: MILLISECONDS,
  fenced: true,
};

const INDEX = { type: 'integer', minimum: 0 } as const;

function withoutTenant(
  handle: (edge: Edge, exchange: Exchange) => ReturnType<Handler>,
): RouteRecord['handler'] {
  return (edge) => (exchange) => {
    refuseTenants(exchange);
    return handle(edge, exchange);
  };
}

const ROUTES: readonly RouteRecord[] = [
  {
    ...ADMIN,
    method: 'GET',
    path: '/api/v1/system/link',
    servesWithoutLeader: true,
    id: 'showLink',
    summary: 'Shows whether this node is a standby or has one, and how far that is behind.',
    responses: { 200: { description: 'The status.', schema: LinkStatus, example: PRIMARY } },
    errors: ['forbidden'],
    handler: withoutTenant(showLink),
  },
  {
    ...ADMIN,
    method: 'POST',
    path: '/api/v1/system/link/promote',
    servesWithoutLeader: true,
    input: { isDestructive: true },
    id: 'promoteStandby',
    summary: 'Turns a standby into a cluster that takes writes.',
    description:
      'It is refused while the source responds and has not handed over. It can be repeated, on any node.',
    query: [flagParameter('force', 'Promotes although the source may still take writes.')],
    responses: {
      200: { description: 'The cluster is promoted.', schema: LinkStatus, example: PROMOTED },
      400: BAD_QUERY,
    },
    errors: [...WRITE_ERRORS, 'link_conflict', 'forbidden'],
    handler: withoutTenant(promote),
  },
  {
    ...ADMIN,
    method: 'POST',
    path: '/api/v1/system/link/fence',
    input: { isDestructive: true },
    id: 'raiseFence',
    takesIdempotencyKey: true,
    summary: 'Stops all writes and background work of a source.',
    query: [
      {
        name: 'successors',
        description:
          'The ids of the mirrors to hand over to, with commas. After that the fence stays.',
        schema: { type: 'string' },
      },
    ],
    responses: {
      200: { description: 'The cluster is fenced.', schema: LinkStatus, example: FENCED },
      400: BAD_QUERY,
    },
    errors: [...WRITE_ERRORS, 'link_conflict', 'forbidden'],
    handler: withoutTenant(raiseFence),
  },
  {
    ...ADMIN,
    method: 'DELETE',
    path: '/api/v1/system/link/fence',
    id: 'liftFence',
    takesIdempotencyKey: true,
    summary: 'Lets a fenced cluster take writes again.',
    query: [flagParameter('force', 'Lifts the fence although the cluster has handed over.')],
    responses: {
      200: { description: 'The cluster takes writes.', schema: LinkStatus, example: PRIMARY },
      400: BAD_QUERY,
    },
    errors: [...WRITE_ERRORS, 'link_conflict', 'forbidden'],
    handler: withoutTenant(liftFence),
  },
  {
    ...FOR_MIRRORS,
    path: '/link/v1/source',
    servesWithoutLeader: true,
    id: 'showLinkSource',
    summary: 'Shows which cluster this node belongs to.',
    responses: {
      200: {
        description: 'The cluster.',
        schema: LinkSource,
        example: { clusterId: QUEUE_ID, dataVersion: 5, fenced: false, handedOver: false },
      },
    },
    handler: sourceHandler,
  },
  {
    ...FOR_MIRRORS,
    method: 'POST',
    path: '/link/v1/fence',
    id: 'fenceLinkSource',
    takesIdempotencyKey: true,
    summary: 'Fences a source whose standby was promoted without it.',
    query: [
      {
        name: 'clusterId',
        description: 'The cluster to fence.',
        schema: { type: 'string' },
        isRequired: true,
      },
      {
        name: 'successor',
        description: 'The id of the calling mirror.',
        schema: { type: 'string' },
        isRequired: true,
      },
    ],
    responses: {
      200: {
        description: 'The cluster.',
        schema: LinkSource,
        example: { clusterId: QUEUE_ID, dataVersion: 6, fenced: true, handedOver: true },
      },
    },
    errors: [...WRITE_ERRORS, 'internal_only', 'link_conflict'],
    handler: fenceHandler,
  },
  {
    ...FOR_MIRRORS,
    path: '/link/v1/seed',
    id: 'seedMirror',
    summary: 'Streams a backup, and holds the entries after it.',
    query: [
      {
        name: 'bytesPerSecond',
        description: 'Upper limit for the rate of the stream.',
        schema: {
          type: 'integer',
          minimum: BYTES_PER_SECOND.min,
          default: BYTES_PER_SECOND.fallback,
        },
      },
    ],
    responses: { 200: { description: 'The backup.', contentType: BACKUP_TYPE }, 400: BAD_QUERY },
    handler: seedHandler,
  },
  {
    ...FOR_MIRRORS,
    path: '/link/v1/entries',
    servesWithoutLeader: true,
    id: 'readLinkEntries',
    summary: 'Waits briefly for committed entries, and returns about 8 MiB of them at most.',
    query: [
      { name: 'after', description: 'The last entry that the mirror has received.', schema: INDEX },
      { name: 'stored', description: 'The last entry that is on its disk.', schema: INDEX },
    ],
    responses: { 200: { description: 'An increment.', contentType: BACKUP_TYPE }, 400: BAD_QUERY },
    handler: entriesHandler,
  },
  {
    ...FOR_MIRRORS,
    path: '/link/v1/part',
    servesWithoutLeader: true,
    id: 'readLinkPart',
    summary:
      'Returns a part of a seed or of entries that were requested with `Queen-Link-Parts: true`.',
    query: [
      {
        name: 'transfer',
        description: 'The `Queen-Link-Transfer` of that response.',
        schema: { type: 'string' },
      },
      { name: 'offset', description: 'The bytes that the mirror has received.', schema: INDEX },
      { name: 'length', description: 'The most bytes to return, up to 8 MiB.', schema: INDEX },
    ],
    responses: {
      200: {
        description: 'The bytes. `Queen-Link-Total` has the size of all parts, once it is known.',
        contentType: BACKUP_TYPE,
      },
      400: BAD_QUERY,
    },
    errors: [...FOR_MIRRORS.errors, 'link_conflict'],
    handler: partHandler,
  },
];

export const LINK_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
