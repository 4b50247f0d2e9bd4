// What a source serves to its mirrors. They present the link token, which can read and fence.

import { isHandedOver, LINK_HOLD_PREFIX } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { createHash, timingSafeEqual } from 'node:crypto';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { refuseStandby } from '../backup/backup.ts';
import { holdOf } from '../backup/holds.ts';
import type { LinkSource } from './schemas.ts';
import { Transfers } from './transfers.ts';

/** By the node's source of increments, which all its apps share. */
const transfers = new WeakMap<object, Transfers>();

export function sourceOf({ admin, broker }: Edge): z.infer<typeof LinkSource> {
  const { clusterId, clusterVersion: dataVersion } = admin.view();
  const { site } = broker.status();
  return {
    clusterId,
    dataVersion,
    fenced: site?.fence !== undefined,
    handedOver: isHandedOver(site),
  };
}

/** It is a header, because an older source in strict mode would refuse a parameter. */
export function wantsParts(exchange: Exchange): boolean {
  return requestHeader(exchange, 'queen-link-parts') === 'true';
}

export function transfersOf({ increments }: Edge): Transfers {
  if (!transfers.has(increments!)) transfers.set(increments!, new Transfers());
  return transfers.get(increments!)!;
}

/** Returns the name of the mirror's hold. */
export function admit(edge: Edge, exchange: Exchange): string {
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

export function checkToken({ config: { linkToken } }: Edge, exchange: Exchange): void {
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
