// What a source serves to its mirrors. They present the link token, which can read and fence.

import { isHandedOver, LINK_HOLD_PREFIX } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { createHash, timingSafeEqual } from 'node:crypto';
import type { Edge } from '../../edge.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { json, NO_STORE } from '../../http/response/responses.ts';
import { IncrementEncoder } from '../../node/increment.ts';
import { BACKUP_TYPE, backupHandler, backupOpener, refuseStandby } from '../backup/backup.ts';
import { holdOf } from '../backup/holds.ts';
import { awaitOwnWrites, queryOf, submitCommand } from '../control.ts';
import type { Handler } from '../route.ts';
import { Transfers } from './transfers.ts';

/** By the node's source of increments, which all its apps share. */
const transfers = new WeakMap<object, Transfers>();

export function sourceHandler(edge: Edge): Handler {
  return (exchange) => {
    checkToken(edge, exchange);
    const { clusterId, clusterVersion: dataVersion } = edge.admin.view();
    const handedOver = isHandedOver(edge.broker.status().site);
    return json({ clusterId, dataVersion, fenced: isFenced(edge), handedOver });
  };
}

/** The cluster id keeps a promoted standby from fencing another cluster that has taken over its source's address. */
export function fenceHandler(edge: Edge): Handler {
  return async (exchange) => {
    const query = queryOf(exchange);
    const [clusterId, successor = ''] = [query.text('clusterId'), query.text('successor')];
    checkToken(edge, exchange);
    if (!/^[\da-f]{1,12}$/.test(successor))
      throw new BrokerError('bad_request', 'successor must be the id of a mirror');
    if (clusterId !== edge.admin.view().clusterId)
      throw new BrokerError('link_conflict', 'this is another cluster: correct QUEEN_LINK_SOURCE');
    const change = { isFenced: true, successors: [successor], isForced: false };
    await submitCommand(edge, { exchange }, { kind: 'setFence', ...change });
    await awaitOwnWrites(edge);
    return sourceHandler(edge)(exchange);
  };
}

export function seedHandler(edge: Edge): Handler {
  const backup = backupHandler(edge);
  return (exchange) => {
    const hold = admit(edge, exchange);
    if (isFenced(edge))
      throw new BrokerError(
        'standby',
        'it is fenced. If its standby was promoted, start this node with QUEEN_RAFT_JOIN=true instead, and run `queen-ts cluster replace` there',
      );
    if (!wantsParts(exchange)) return backup(exchange);
    const open = backupOpener(edge, exchange);
    return transfersOf(edge).begin(hold, async () => (await open()).body);
  };
}

export function entriesHandler(edge: Edge): Handler {
  return async (exchange) => {
    const query = queryOf(exchange);
    const afterIndex = query.unsigned('after') ?? 0;
    const storedIndex = Math.min(afterIndex, query.unsigned('stored') ?? afterIndex);
    const hold = admit(edge, exchange);
    const encoder = new IncrementEncoder();
    const header = await edge.increments!.readForMirror(
      { afterIndex, storedIndex, hold },
      encoder.add,
    );
    const { keyId, readKeyIds } = edge.encryption;
    const keyIds = [...new Set(keyId === undefined ? readKeyIds : [keyId, ...readKeyIds])];
    const withKeys = { ...header, keyIds };
    if (wantsParts(exchange))
      return transfersOf(edge).begin(hold, async () => [await encoder.finish(withKeys)]);
    return new Response(await encoder.finish(withKeys), {
      headers: { ...NO_STORE, 'Content-Type': BACKUP_TYPE },
    });
  };
}

export function partHandler(edge: Edge): Handler {
  return (exchange) => {
    const query = queryOf(exchange);
    const [offset, length] = [query.unsigned('offset') ?? 0, query.unsigned('length') ?? Infinity];
    const id = query.text('transfer') ?? '';
    admit(edge, exchange);
    return transfersOf(edge).part(id, offset, length);
  };
}

/** It is a header, because an older source in strict mode would refuse a parameter. */
function wantsParts(exchange: Exchange): boolean {
  return requestHeader(exchange, 'queen-link-parts') === 'true';
}

function transfersOf({ increments }: Edge): Transfers {
  if (!transfers.has(increments!)) transfers.set(increments!, new Transfers());
  return transfers.get(increments!)!;
}

/** Returns the name of the mirror's hold. */
function admit(edge: Edge, exchange: Exchange): string {
  checkToken(edge, exchange);
  refuseStandby(edge);
  if (edge.increments === undefined)
    throw new BrokerError(
      'not_supported',
      'this broker keeps its data in memory: no standby can follow it',
    );
  const hold = holdOf(exchange);
  if (hold?.startsWith(LINK_HOLD_PREFIX) === true) return hold;
  throw new BrokerError('bad_request', `Queen-Log-Hold must begin with ${LINK_HOLD_PREFIX}`);
}

function checkToken({ config: { linkToken } }: Edge, exchange: Exchange): void {
  if (linkToken === undefined)
    throw new BrokerError(
      'internal_only',
      'this node serves no standby: set QUEEN_LINK_TOKEN on every node of the source',
    );
  const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  if (
    timingSafeEqual(
      digestOf(linkToken),
      digestOf(requestHeader(exchange, 'queen-link-token') ?? ''),
    )
  )
    return;
  throw new BrokerError(
    'internal_only',
    'the link token is wrong: QUEEN_LINK_SOURCE_TOKEN must equal the source’s QUEEN_LINK_TOKEN',
  );
}

function isFenced({ broker }: Edge): boolean {
  return broker.status().site?.fence !== undefined;
}
