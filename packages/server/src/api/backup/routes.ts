// The routes of backups of the whole cluster.

import { BAD_QUERY, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  BACKUP_TYPE,
  backupHandler,
  BYTES_PER_SECOND,
  incrementHandler,
  refuseTenants,
} from './backup.ts';
import { listHolds, removeHold } from './holds.ts';
import { LogHoldList, RemovedLogHold, SCHEMAS } from './schemas.ts';

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'GET',
    path: '/api/v1/system/backup',
    role: 'admin',
    scope: 'cluster',
    id: 'createBackup',
    section: 'Backup',
    summary: 'Streams a backup of the whole cluster, with the data of all tenants.',
    description:
      'Any member serves it, one at a time. The backup holds every write that was acknowledged before ' +
      'the request. If it cannot be completed, the connection is closed before the end of the body. ' +
      'With the header `Queen-Log-Hold: <name>`, every member keeps the later log entries under that name.',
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
    responses: {
      200: {
        description: 'The backup file. Its last 32 bytes are the SHA-256 of all bytes before.',
        contentType: BACKUP_TYPE,
      },
      400: BAD_QUERY,
    },
    errors: [
      ...READ_ERRORS,
      'overloaded',
      'outcome_unknown',
      'not_supported',
      'forbidden',
      'standby',
    ],
    handler: backupHandler,
  },
  {
    method: 'GET',
    path: '/api/v1/system/backup/increment',
    role: 'admin',
    scope: 'cluster',
    id: 'readBackupIncrement',
    section: 'Backup',
    summary:
      'Returns about 8 MiB at most of the committed log entries that follow a backup or an increment.',
    description:
      'Any member serves it. Every member then keeps the later entries, under the name in the header `Queen-Log-Hold` or else `backup`.',
    query: [
      {
        name: 'after',
        description: 'The index of the last entry that the caller has.',
        schema: { type: 'integer', minimum: 0, default: 0 },
      },
      {
        name: 'storedUntil',
        description:
          'The last moment that the caller can restore, in milliseconds since the epoch, for the metrics.',
        schema: { type: 'integer', minimum: 0 },
      },
    ],
    responses: {
      200: {
        description:
          'A line of JSON, the entries, and the SHA-256 of all bytes before. `afterTerm` is null if the log does not continue there.',
        contentType: BACKUP_TYPE,
      },
      400: BAD_QUERY,
    },
    errors: [
      ...READ_ERRORS,
      'overloaded',
      'outcome_unknown',
      'not_supported',
      'forbidden',
      'standby',
    ],
    handler: incrementHandler,
  },
  {
    method: 'GET',
    path: '/api/v1/system/log-holds',
    role: 'admin',
    scope: 'cluster',
    id: 'listLogHolds',
    section: 'Backup',
    summary: 'Lists the holds that keep log entries for continuous backups.',
    responses: {
      200: {
        description: 'The holds.',
        schema: LogHoldList,
        example: {
          nodeId: 1,
          commitIndex: 4182,
          holds: [
            {
              name: 'backup',
              afterIndex: 4170,
              renewedAt: '2026-01-31T12:00:00.000Z',
              lost: false,
            },
          ],
        },
      },
    },
    errors: [...READ_ERRORS, 'forbidden'],
    handler: (edge) => (exchange) => {
      refuseTenants(exchange);
      return listHolds(edge);
    },
  },
  {
    method: 'DELETE',
    path: '/api/v1/system/log-holds/:hold',
    role: 'admin',
    scope: 'cluster',
    id: 'removeLogHold',
    takesIdempotencyKey: true,
    section: 'Backup',
    summary: 'Removes a hold on the log.',
    description: 'A reader that still runs creates it again with its next request.',
    responses: {
      200: {
        description: 'The hold is gone.',
        schema: RemovedLogHold,
        example: { name: 'backup', removed: true },
      },
    },
    errors: [...WRITE_ERRORS, 'forbidden'],
    handler: (edge) => (exchange) => {
      refuseTenants(exchange);
      return removeHold(edge, exchange);
    },
  },
];

export const BACKUP_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
