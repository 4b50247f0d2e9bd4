// The route that acks whole leases, and pops in the same request.

import { FRAMED_POP_TYPE } from '@queen-ts/protocol';
import { LEASE_ID, PARTITION_ID } from '../examples.ts';
import { WRITE_ERRORS } from '../../http/operation.ts';
import type { QueryParameter } from '../../http/operation.ts';
import { LABELS_QUERY } from '../pop/routes.ts';
import type { HotFeature, HotRouteRecord } from '../route.ts';
import { leaseAcksHandler } from './lease-acks.ts';
import { LeaseAcksBody, LeaseAcksResponse, SCHEMAS } from './schemas.ts';

/** The parameters that mean something else here than on the pop routes. */
const OWN_QUERY: readonly QueryParameter[] = [
  { name: 'queue', description: 'The queue to pop from.', schema: { type: 'string' } },
  {
    name: 'partition',
    description: 'With `queue`: the partition to pop from.',
    schema: { type: 'string' },
  },
  {
    name: 'wait',
    description:
      'The pop never waits. With `true` it is empty where a long poll would wait for a fuller batch (`minPopWaitTime`).',
    schema: { type: 'boolean', default: false },
  },
  {
    name: 'timeout',
    description: 'The deadline of the pop in milliseconds.',
    schema: { type: 'integer', minimum: 0 },
  },
];

const ROUTES: readonly HotRouteRecord[] = [
  {
    method: 'POST',
    path: '/api/v1/ack/leases',
    role: 'read-write',
    scope: 'tenant',
    id: 'ackLeases',
    openTo: 'clients',
    section: 'Acknowledge',
    input: { createsNames: true },
    summary: 'Acknowledges whole leases, and optionally pops.',
    description:
      'Completes every message of each lease, apart from the exceptions. With `queue`, `namespace` ' +
      'or `task` it then pops without waiting. An unknown field is refused.',
    takesIdempotencyKey: true,
    acceptsLate: true,
    query: [
      ...OWN_QUERY,
      ...LABELS_QUERY.filter(({ name }) => !OWN_QUERY.some((own) => own.name === name)),
    ],
    body: {
      schema: LeaseAcksBody,
      isRequired: true,
      examples: {
        'a whole lease': { leases: [{ leaseId: LEASE_ID }] },
        'all but one message': {
          leases: [
            {
              leaseId: LEASE_ID,
              except: [
                { partitionId: PARTITION_ID, offset: 17, status: 'failed', error: 'out of stock' },
              ],
            },
          ],
        },
      },
    },
    responses: {
      200: {
        description: 'One result per lease, in request order, whatever became of the pop.',
        schema: LeaseAcksResponse,
        binary: {
          contentType: FRAMED_POP_TYPE,
          description: '`QPF1` with `leases` in its JSON object, only with `frames=true`.',
        },
        example: { leases: [{ leaseId: LEASE_ID, completed: 1, rejected: [] }] },
      },
    },
    errors: [...WRITE_ERRORS, 'too_large'],
    countsOwnResponse: true,
    handler: leaseAcksHandler,
  },
];

export const LEASE_ACKS_API: HotFeature = { routes: ROUTES, schemas: SCHEMAS };
