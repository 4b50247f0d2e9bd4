// Handlers that find an entity, erase it, and clear removed data from the members' disks.

import {
  findEntity,
  inErasureOrder,
  readCopyHolders,
  readSharedHolders,
  LINK_HOLD_PREFIX,
  LogHolds,
} from '@queen-ts/engine';
import type { EntityPart } from '@queen-ts/engine';
import { BrokerError, isGranted, QueryError } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { queryOf, readState, submitCommand } from '../control.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readOptionalBody } from '../../http/body/json-body.ts';
import { queryLimit } from '../../http/request/query-parameters.ts';
import { json } from '../../http/response/responses.ts';
import { pathSegment } from '../../http/request/target.ts';
import { FOUND_LIMITS, whilePresent } from '../find/find.ts';
import { ClearDisksBody } from './schemas.ts';
import { partitionOfPath } from '../name-in-query.ts';

/** The search reads all timers and the old part of each topic, so it gets more time than other requests. */
const TIMEOUT_MS = 3_600_000;

const NOTHING = { messages: 0, deadLetters: 0, timers: 0, streamKeys: 0, traces: 0 };

/** Lists what each queue holds under a partition name. */
export async function showEntity(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const name = query.text('name') ?? '';
  if (name === '') throw new QueryError('set the query parameter name to the name of a partition');
  const limit = queryLimit(query, FOUND_LIMITS);
  const parts = await search(edge, exchange, name, {
    queue: query.text('queue') || undefined,
    limit: limit + 1,
  });
  const ordered = await readState(edge, (view) => inErasureOrder(view, name, parts));
  const queues = ordered.slice(0, limit).map(({ queue, counts }) => ({ queue, ...counts }));
  return json({ name, queues, truncated: parts.length > limit });
}

/** `DELETE /api/v1/resources/queues/:queue/partitions/:partition`. */
export async function erase(edge: Edge, exchange: Exchange): Promise<Response> {
  const at = { queue: pathSegment(exchange, 4), partition: partitionOfPath(exchange, 6) };
  const keepsCopies = queryOf(exchange).boolean('keepCopies') === true;
  const holders = await readState(edge, (view) => readCopyHolders(view, at.queue), 'leader');
  const isOwn = (queue: string): boolean => isGranted(edge.access?.grants, queue);
  const kept = new Set([...holders.others, ...holders.same.filter((it) => !isOwn(it))]);
  if (kept.size > 0 && !keepsCopies) {
    const names = [...kept]
      .map((it) => (isOwn(it) ? JSON.stringify(it) : 'a queue without a grant'))
      .join(', ');
    throw new BrokerError(
      'has_copies',
      `copies cannot be erased in ${names}: remove them there, and send keepCopies=true`,
    );
  }
  const readShared = (): Promise<string[]> =>
    readState(edge, (view) => readSharedHolders(view, at, holders.same), 'leader');
  const shared = holders.same.length === 0 ? [] : await readShared();
  if (!keepsCopies) await refuseShared(edge, exchange, at.partition, shared);
  // The source goes first, so that no route makes another copy.
  const counts = await eraseIn(edge, exchange, at);
  for (const queue of holders.same.filter((it) => isOwn(it) && !shared.includes(it)))
    await eraseIn(edge, exchange, { ...at, queue }, at.queue);
  // A route may have made a copy, or a timer may have fired, between the first check and the erasure.
  if (!keepsCopies && holders.same.length > 0)
    await refuseShared(edge, exchange, at.partition, await readShared());
  return json({ success: true, ...at, erased: counts !== undefined, ...(counts ?? NOTHING) });
}

/** Throws `has_copies` if one of these queues, which hold messages from elsewhere too, has anything of the entity. */
async function refuseShared(
  edge: Edge,
  exchange: Exchange,
  partition: string,
  shared: readonly string[],
): Promise<void> {
  for (const queue of shared) {
    const [part] = await search(edge, exchange, partition, { queue, limit: 1 });
    if (part === undefined || hasOnlyTimers(part)) continue;
    throw new BrokerError(
      'has_copies',
      `the copies in ${JSON.stringify(queue)} may share their partition with messages from other sources: erase it there first, or send keepCopies=true`,
    );
  }
}

function hasOnlyTimers({ counts: { timers, ...others }, inLanes }: EntityPart): boolean {
  return timers > 0 && [...inLanes].length === 0 && Object.values(others).every((it) => it === 0);
}

/** @param copiesOf the erased queue, if `at` names one of its readers. */
async function eraseIn(
  edge: Edge,
  exchange: Exchange,
  at: { readonly queue: string; readonly partition: string },
  copiesOf?: string,
): Promise<EntityPart['counts'] | undefined> {
  const [part] = await search(edge, exchange, at.partition, { queue: at.queue, limit: 1 });
  const onlyCopies = copiesOf !== undefined;
  const found = {
    // A pending timer is never a copy.
    counts: part && onlyCopies ? { ...part.counts, timers: 0 } : part?.counts,
    ...(onlyCopies && { copiesOf }),
    inLanes: [...(part?.inLanes ?? [])],
    inTraces: part?.inTraces ?? [],
  };
  const write = {
    exchange,
    part: onlyCopies ? at.queue : '',
    ...(found.counts?.timers && { timeoutMs: TIMEOUT_MS }),
  };
  const { counts } = await submitCommand(edge, write, { kind: 'erase', ...at, ...found });
  return counts;
}

/** Asks every member to clear its files. Each call asks again, so a member that has restarted is not left out. */
export async function clearDisks(edge: Edge, body: Uint8Array): Promise<Response> {
  const sent = readOptionalBody(ClearDisksBody, body);
  const { closedIndex, behind } = await readState(
    edge,
    function* (view) {
      if (view.spend(1)) yield;
      const { state } = view;
      const holds = state.feature(LogHolds).mirrorsBehind(sent?.index ?? state.closedIndex);
      return { closedIndex: state.closedIndex, behind: holds };
    },
    'leader',
  );
  const index = sent?.index ?? closedIndex;
  if (index > closedIndex) {
    throw new BrokerError(
      'bad_request',
      `index ${index} is beyond the log, which ends at ${closedIndex}: leave it out in the first request`,
    );
  }
  const { reports, nodesMissing } = await edge.monitor.gather('clearDisks', { index });
  const nodesPending = reports.filter(({ report }) => !report).map(({ nodeId }) => nodeId);
  return json({
    index,
    done: nodesPending.length + nodesMissing.length === 0,
    nodesPending,
    nodesMissing,
    ...(behind.length > 0 && {
      standbysBehind: behind.map((it) => it.slice(LINK_HOLD_PREFIX.length)),
    }),
  });
}

async function search(
  edge: Edge,
  exchange: Exchange,
  name: string,
  filter: Parameters<typeof findEntity>[2],
): Promise<EntityPart[]> {
  const outgoing = exchange.env?.outgoing;
  const client = outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
  // This node first catches up within the usual timeout, so that a cluster without a leader says so soon.
  await readState(
    edge,
    function* () {
      yield;
    },
    'leader',
  );
  const deadlineUs = edge.clock.monotonicUs() + TIMEOUT_MS * 1000;
  const parts = await edge.broker.read(
    (view) => whilePresent(client, findEntity(view, name, filter)),
    { deadlineUs, from: 'node', caller: edge.caller },
  );
  if (parts === undefined) throw new BrokerError('timeout', 'the client has closed its connection');
  return parts;
}
