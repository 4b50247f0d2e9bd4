// The routes of backups of the whole cluster.

import { formatTimestampMs } from '@queen-ts/base';
import { feature, parameter, returns, route } from '../contract/index.ts';
import { awaitOwnWrites, submitCommand } from '../control.ts';
import { BACKUP_TYPE, RATE, refuseTenants, sendBackup, sendIncrement } from './backup.ts';
import { holdName } from './holds.ts';
import * as schemas from './schemas.ts';

export const BACKUP_API = feature({ section: 'Backup', scope: 'cluster', schemas }, [
  route({
    on: 'GET /api/v1/system/backup',
    id: 'createBackup',
    role: 'admin',
    summary: 'Streams a backup of the whole cluster, with the data of all tenants.',
    description:
      'Any member serves it, one at a time. The backup holds every write that was acknowledged before ' +
      'the request. If it cannot be completed, the connection is closed before the end of the body. ' +
      'With the header `Queen-Log-Hold: <name>`, every member keeps the later log entries under that name.',
    responses: {
      200: {
        description: 'The backup file. Its last 32 bytes are the SHA-256 of all bytes before.',
        contentType: BACKUP_TYPE,
      },
    },
    errors: ['overloaded', 'outcome_unknown', 'not_supported', 'forbidden', 'standby'],
    query: RATE,
    handle: sendBackup,
  }),
  route({
    on: 'GET /api/v1/system/backup/increment',
    id: 'readBackupIncrement',
    role: 'admin',
    summary:
      'Returns about 8 MiB at most of the committed log entries that follow a backup or an increment.',
    description:
      'Any member serves it. Every member then keeps the later entries, under the name in the header `Queen-Log-Hold` or else `backup`.',
    query: {
      after: parameter.withDefault(
        0,
        parameter.unsigned('The index of the last entry that the caller has.'),
      ),
      storedUntil: parameter.unsigned(
        'The last moment that the caller can restore, in milliseconds since the epoch, for the metrics.',
      ),
    },
    responses: {
      200: {
        description:
          'A line of JSON, the entries, and the SHA-256 of all bytes before. `afterTerm` is null if the log does not continue there.',
        contentType: BACKUP_TYPE,
      },
    },
    errors: ['overloaded', 'outcome_unknown', 'not_supported', 'forbidden', 'standby'],
    handle: sendIncrement,
  }),
  route({
    on: 'GET /api/v1/system/log-holds',
    id: 'listLogHolds',
    role: 'admin',
    summary: 'Lists the holds that keep log entries for continuous backups.',
    responses: {
      200: returns(schemas.LogHoldList, {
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
      }),
    },
    errors: ['forbidden'],
    async handle({ edge, exchange }) {
      refuseTenants(exchange);
      await awaitOwnWrites(edge);
      const { nodeId, commitIndex, log } = edge.broker.status();
      const holds = (log.holds ?? []).map(({ name, afterIndex, renewedAtUs, isLost }) => ({
        name,
        afterIndex,
        renewedAt: formatTimestampMs(renewedAtUs),
        lost: isLost,
      }));
      return { nodeId, commitIndex, holds };
    },
  }),
  route({
    on: 'DELETE /api/v1/system/log-holds/:hold',
    id: 'removeLogHold',
    role: 'admin',
    summary: 'Removes a hold on the log.',
    description: 'A reader that still runs creates it again with its next request.',
    responses: {
      200: returns(schemas.RemovedLogHold, { name: 'backup', removed: true }, 'The hold is gone.'),
    },
    errors: ['forbidden'],
    async handle({ edge, exchange, write, params }) {
      refuseTenants(exchange);
      const name = holdName(params.hold);
      const { existed } = await submitCommand(edge, write, { kind: 'setLogHold', name });
      return { name, removed: existed };
    },
  }),
]);
