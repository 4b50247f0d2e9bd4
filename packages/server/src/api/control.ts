// Shared steps of the control routes: reading the state, submitting commands and reading bodies.

import { utf8Size } from '@queen-ts/base';
import type { WriteCommand } from '@queen-ts/cluster';
import type { EngineView, Read } from '@queen-ts/engine';
import { BrokerError, DEFAULT_TENANT, nameBudgetError, QueryReader } from '@queen-ts/protocol';
import type { OutcomeFor, Refused } from '@queen-ts/protocol';
import { deadlineIn } from '../edge.ts';
import type { Edge, HotEdge } from '../edge.ts';
import { withBody } from '../http/body/with-body.ts';
import type { Exchange } from '../http/exchange.ts';
import { parseQuery } from '../http/request/query.ts';
import { rawQuery } from '../http/request/target.ts';
import { readInRoom } from './read-in-room.ts';
import { requestOptions } from './request-options.ts';
import type { Write } from './request-options.ts';

/**
 * Reads the state of this node. A read from the leader sees every write that was acknowledged before it. In a route
 * that reads, a large result waits for memory, and `read` may be called again.
 */
export function readState<T>(
  edge: Edge,
  read: (view: EngineView) => Read<T>,
  from: 'node' | 'leader' = 'node',
): Promise<T> {
  const run = <R>(it: (view: EngineView) => Read<R>): Promise<R> => {
    const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
    return edge.broker.read(it, { deadlineUs, from, caller: edge.caller });
  };
  return edge.room === undefined ? run(read) : readInRoom(edge.room, read, run);
}

/** Waits until this node has applied the writes that it acknowledged, for a read outside of the engine. */
export function awaitOwnWrites(edge: Edge): Promise<void> {
  return readState(edge, function* () {
    yield;
  });
}

/** Commands with a single kind of outcome; a transaction may also be rolled back. */
type ControlCommand = Exclude<WriteCommand, { kind: 'transaction' }>;

/**
 * Submits a command that comes to an outcome of its own. Throws its refusal as a BrokerError.
 * @param write the request that it comes from; `part` tells its commands apart if it has several.
 */
export async function submitCommand<K extends ControlCommand['kind']>(
  edge: HotEdge,
  write: Write & { readonly part?: string; readonly timeoutMs?: number },
  command: ControlCommand & { readonly kind: K },
): Promise<OutcomeFor<K>> {
  const { timeoutMs = edge.config.statementTimeoutMs } = write;
  const { queue, group } = command as { readonly queue: string; readonly group?: string };
  const sent = write.ifExists
    ? { ...command, ifExists: { ...write.ifExists, queue, group } }
    : command;
  const outcome = await edge.broker.submit(sent, requestOptions(edge, { ...write, timeoutMs }));
  if (outcome.kind === 'refused') throw refusal(outcome);
  // The planner returns the outcome kind that belongs to each command.
  return outcome as OutcomeFor<K>;
}

/** Reads a body and gives its room back at once: for requests that may wait long afterwards. */
export function takeBody<T>(
  edge: HotEdge,
  exchange: Exchange,
  read: (body: Uint8Array) => T,
): Promise<T> {
  const admission = { budget: edge.controlBudget, bytesMax: edge.config.bodyBytesMax };
  return withBody(exchange, admission, async (_exchange, body) => read(body));
}

/** Throws `name_too_long` when these names do not fit together; one that is not given takes no room. */
export function refuseLongNames(names: {
  readonly queue?: string | undefined;
  readonly partition?: string | undefined;
  readonly group?: string | undefined;
}): void {
  const tooLong = nameBudgetError({
    tenant: utf8Size(DEFAULT_TENANT),
    queue: utf8Size(names.queue ?? ''),
    partition: utf8Size(names.partition ?? ''),
    group: utf8Size(names.group ?? ''),
  });
  if (tooLong !== undefined) throw new BrokerError('name_too_long', tooLong);
}

/** The query parameters of a request. */
export function queryOf(exchange: Exchange): QueryReader {
  const parameters = parseQuery(rawQuery(exchange));
  return new QueryReader((name) => parameters.get(name));
}

/** The error for a refused command. */
export function refusal({ code, message, retryAfterSeconds }: Refused): BrokerError {
  return new BrokerError(code, message, { retryAfterSeconds });
}
