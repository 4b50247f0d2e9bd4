// The route that acks whole leases, and pops in the same request.

import { FRAMED_POP_TYPE } from '@queen-ts/protocol';
import { feature, parameter, rawRoute, takes } from '../contract/index.ts';
import { LEASE_ID, PARTITION_ID } from '../examples.ts';
import { LABELS_QUERY } from '../pop/routes.ts';
import { leaseAcksHandler } from './lease-acks.ts';
import * as schemas from './schemas.ts';

/** The parameters that mean something else here than on the pop routes. */
const OWN_QUERY = {
  queue: parameter.text('The queue to pop from.'),
  partition: parameter.text('With `queue`: the partition to pop from.'),
  wait: parameter.flag(
    'The pop never waits. With `true` it is empty where a long poll would wait for a fuller batch (`minPopWaitTime`).',
  ),
  timeout: parameter.unsigned('The deadline of the pop in milliseconds.'),
};

export const LEASE_ACKS_API = feature({ section: 'Acknowledge', scope: 'tenant', schemas }, [
  rawRoute({
    on: 'POST /api/v1/ack/leases',
    id: 'ackLeases',
    role: 'read-write',
    openTo: 'clients',
    input: { createsNames: true },
    summary: 'Acknowledges whole leases, and optionally pops.',
    description:
      'Completes every message of each lease, apart from the exceptions. With `queue`, `namespace` ' +
      'or `task` it then pops without waiting. An unknown field is refused.',
    acceptsLate: true,
    body: takes(schemas.LeaseAcksBody, {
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
    }),
    responses: {
      200: {
        description: 'One result per lease, in request order, whatever became of the pop.',
        schema: schemas.LeaseAcksResponse,
        binary: {
          contentType: FRAMED_POP_TYPE,
          description: '`QPF1` with `leases` in its JSON object, only with `frames=true`.',
        },
        example: { leases: [{ leaseId: LEASE_ID, completed: 1, rejected: [] }] },
      },
    },
    errors: ['too_large'],
    countsOwnResponse: true,
    query: { ...LABELS_QUERY, ...OWN_QUERY },
    handler: leaseAcksHandler,
  }),
]);
