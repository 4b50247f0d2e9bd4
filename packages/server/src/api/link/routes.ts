// The routes of a standby and of its source.

import { BrokerError, QueryError } from '@queen-ts/protocol';
import type { CommandOf } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import { linkStatusOf } from '../../monitoring/link-status.ts';
import { IncrementEncoder } from '../../node/increment.ts';
import {
  BACKUP_HEADERS,
  BACKUP_TYPE,
  backupOpener,
  RATE,
  refuseTenants,
  sendBackup,
} from '../backup/backup.ts';
import { feature, parameter, returns, route } from '../contract/index.ts';
import { awaitOwnWrites, submitCommand } from '../control.ts';
import { MILLISECONDS, QUEUE_ID } from '../examples.ts';
import * as schemas from './schemas.ts';
import { admit, checkToken, sourceOf, transfersOf, wantsParts } from './source.ts';

const ADMIN = { role: 'admin' } as const;

/** These routes check the link token themselves. */
const FOR_MIRRORS = {
  role: 'public',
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

const SUCCESSORS = /^[\da-f]{1,12}(,[\da-f]{1,12}){0,63}$/;

export const LINK_API = feature({ section: 'Standby', scope: 'cluster', schemas }, [
  route({
    ...ADMIN,
    on: 'GET /api/v1/system/link',
    id: 'showLink',
    servesWithoutLeader: true,
    summary: 'Shows whether this node is a standby or has one, and how far that is behind.',
    responses: { 200: returns(schemas.LinkStatus, PRIMARY) },
    errors: ['forbidden'],
    handle({ edge, exchange }) {
      refuseTenants(exchange);
      return linkStatusOf(edge);
    },
  }),
  route({
    ...ADMIN,
    on: 'POST /api/v1/system/link/promote',
    id: 'promoteStandby',
    takesIdempotencyKey: false,
    servesWithoutLeader: true,
    input: { isDestructive: true },
    summary: 'Turns a standby into a cluster that takes writes.',
    description:
      'It is refused while the source responds and has not handed over. It can be repeated, on any node.',
    query: { force: parameter.flag('Promotes although the source may still take writes.') },
    responses: { 200: returns(schemas.LinkStatus, PROMOTED, 'The cluster is promoted.') },
    errors: ['link_conflict', 'forbidden'],
    async handle({ edge, exchange, query }) {
      refuseTenants(exchange);
      if (edge.standby?.isStandby === true) await edge.standby.promote(query.force);
      const status = linkStatusOf(edge);
      if (status.role === 'promoted') return status;
      const fix = 'send the request to a node of the standby';
      throw new BrokerError(
        'link_conflict',
        `this cluster is ${status.role}, not a standby: ${fix}`,
      );
    },
  }),
  route({
    ...ADMIN,
    on: 'POST /api/v1/system/link/fence',
    id: 'raiseFence',
    input: { isDestructive: true },
    summary: 'Stops all writes and background work of a source.',
    query: {
      successors: parameter.text(
        'The ids of the mirrors to hand over to, with commas. After that the fence stays.',
      ),
    },
    responses: { 200: returns(schemas.LinkStatus, FENCED, 'The cluster is fenced.') },
    errors: ['link_conflict', 'forbidden'],
    async handle({ edge, exchange, query: { successors } }) {
      refuseTenants(exchange);
      if (successors !== undefined && !SUCCESSORS.test(successors))
        throw new QueryError('query parameter successors must be the ids of mirrors, with commas');
      if (edge.config.linkToken === undefined)
        throw new BrokerError(
          'link_conflict',
          'this node has no QUEEN_LINK_TOKEN, so no standby can take over from it',
        );
      await setFence(edge, exchange, {
        isFenced: true,
        successors: successors?.split(',') ?? [],
        isForced: false,
      });
      return linkStatusOf(edge);
    },
  }),
  route({
    ...ADMIN,
    on: 'DELETE /api/v1/system/link/fence',
    id: 'liftFence',
    summary: 'Lets a fenced cluster take writes again.',
    query: { force: parameter.flag('Lifts the fence although the cluster has handed over.') },
    responses: { 200: returns(schemas.LinkStatus, PRIMARY, 'The cluster takes writes.') },
    errors: ['link_conflict', 'forbidden'],
    async handle({ edge, exchange, query }) {
      refuseTenants(exchange);
      await setFence(edge, exchange, { isFenced: false, successors: [], isForced: query.force });
      return linkStatusOf(edge);
    },
  }),
  route({
    ...FOR_MIRRORS,
    on: 'GET /link/v1/source',
    id: 'showLinkSource',
    servesWithoutLeader: true,
    summary: 'Shows which cluster this node belongs to.',
    responses: {
      200: returns(schemas.LinkSource, {
        clusterId: QUEUE_ID,
        dataVersion: 5,
        fenced: false,
        handedOver: false,
      }),
    },
    handle({ edge, exchange }) {
      checkToken(edge, exchange);
      return sourceOf(edge);
    },
  }),
  route({
    ...FOR_MIRRORS,
    on: 'POST /link/v1/fence',
    id: 'fenceLinkSource',
    takesIdempotencyKey: true,
    summary: 'Fences a source whose standby was promoted without it.',
    responses: {
      200: returns(schemas.LinkSource, {
        clusterId: QUEUE_ID,
        dataVersion: 6,
        fenced: true,
        handedOver: true,
      }),
    },
    errors: [...WRITE_ERRORS, 'internal_only', 'link_conflict'],
    query: {
      clusterId: { ...parameter.text('The cluster to fence.'), isRequired: true },
      successor: { ...parameter.text('The id of the calling mirror.'), isRequired: true },
    },
    async handle({ edge, exchange, query: { clusterId, successor = '' } }) {
      checkToken(edge, exchange);
      if (!/^[\da-f]{1,12}$/.test(successor))
        throw new BrokerError('bad_request', 'successor must be the id of a mirror');
      // Another cluster may have taken over the address of a promoted standby's source.
      if (clusterId !== edge.admin.view().clusterId)
        throw new BrokerError(
          'link_conflict',
          'this is another cluster: correct QUEEN_LINK_SOURCE',
        );
      await setFence(edge, exchange, { isFenced: true, successors: [successor], isForced: false });
      return sourceOf(edge);
    },
  }),
  route({
    ...FOR_MIRRORS,
    on: 'GET /link/v1/seed',
    id: 'seedMirror',
    summary: 'Streams a backup, and holds the entries after it.',
    responses: { 200: { description: 'The backup.', contentType: BACKUP_TYPE } },
    query: RATE,
    handle(call) {
      const { edge, exchange } = call;
      const hold = admit(edge, exchange);
      if (sourceOf(edge).fenced)
        throw new BrokerError(
          'standby',
          'it is fenced. If its standby was promoted, start this node with QUEEN_RAFT_JOIN=true instead, and run `queen-ts cluster replace` there',
        );
      if (!wantsParts(exchange)) return sendBackup(call);
      const open = backupOpener(call);
      return transfersOf(edge).begin(hold, async () => (await open()).body);
    },
  }),
  route({
    ...FOR_MIRRORS,
    on: 'GET /link/v1/entries',
    id: 'readLinkEntries',
    servesWithoutLeader: true,
    summary: 'Waits briefly for committed entries, and returns about 8 MiB of them at most.',
    query: {
      after: parameter.unsigned('The last entry that the mirror has received.'),
      stored: parameter.unsigned('The last entry that is on its disk.'),
    },
    responses: { 200: { description: 'An increment.', contentType: BACKUP_TYPE } },
    async handle({ edge, exchange, query: { after: afterIndex = 0, stored = afterIndex } }) {
      const hold = admit(edge, exchange);
      const encoder = new IncrementEncoder();
      const position = { afterIndex, storedIndex: Math.min(afterIndex, stored), hold };
      const header = await edge.increments!.readForMirror(position, encoder.add);
      const { keyId, readKeyIds } = edge.encryption;
      const keyIds = [...new Set(keyId === undefined ? readKeyIds : [keyId, ...readKeyIds])];

      const withKeys = { ...header, keyIds };
      if (wantsParts(exchange))
        return transfersOf(edge).begin(hold, async () => [await encoder.finish(withKeys)]);
      return new Response(await encoder.finish(withKeys), { headers: BACKUP_HEADERS });
    },
  }),
  route({
    ...FOR_MIRRORS,
    on: 'GET /link/v1/part',
    id: 'readLinkPart',
    servesWithoutLeader: true,
    summary:
      'Returns a part of a seed or of entries that were requested with `Queen-Link-Parts: true`.',
    query: {
      transfer: parameter.text('The `Queen-Link-Transfer` of that response.'),
      offset: parameter.unsigned('The bytes that the mirror has received.'),
      length: parameter.unsigned('The most bytes to return, up to 8 MiB.'),
    },
    responses: {
      200: {
        description: 'The bytes. `Queen-Link-Total` has the size of all parts, once it is known.',
        contentType: BACKUP_TYPE,
      },
    },
    errors: [...FOR_MIRRORS.errors, 'link_conflict'],
    handle({ edge, exchange, query: { transfer = '', offset = 0, length = Infinity } }) {
      admit(edge, exchange);
      return transfersOf(edge).part(transfer, offset, length);
    },
  }),
]);

async function setFence(
  edge: Edge,
  exchange: Exchange,
  change: Omit<CommandOf<'setFence'>, 'kind'>,
): Promise<void> {
  await submitCommand(edge, { exchange }, { kind: 'setFence', ...change });
  await awaitOwnWrites(edge);
}
