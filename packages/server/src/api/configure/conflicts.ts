// Warns about options that were stored, but do not work together.

import type { EngineView, Read } from '@queen-ts/engine';
import { readMissingNamespace, readOptionConflict } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { warn } from '../../http/input/warn.ts';

/** Raises the warning, and returns it for the body. */
export function warnOfConflict(
  edge: Edge,
  exchange: Exchange,
  at: { readonly queue: string; readonly group?: string },
): Promise<string | undefined> {
  return warnOf(edge, exchange, (view) => readOptionConflict(view, at));
}

/** The same for a queue without a namespace. */
export function warnOfMissingNamespace(
  edge: Edge,
  exchange: Exchange,
  queue: string,
): Promise<string | undefined> {
  return warnOf(edge, exchange, (view) => readMissingNamespace(view, queue));
}

/** The change is committed, so a failed read must not fail the request. */
async function warnOf(
  edge: Edge,
  exchange: Exchange,
  read: (view: EngineView) => Read<string | undefined>,
): Promise<string | undefined> {
  try {
    const message = await readState(edge, read, 'leader');
    if (message !== undefined) warn(exchange, { kind: 'option_conflict', message });
    return message;
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}
