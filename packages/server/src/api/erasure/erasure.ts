// Handlers that find an entity, erase it, and clear removed data from the members' disks.

import {
  findEntity,
  LINK_HOLD_PREFIX,
  LogHolds,
  readCopyHolders,
  readSharedHolders,
} from '@queen-ts/engine';
import type { EntityPart } from '@queen-ts/engine';
import { BrokerError, isGranted } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { whilePresent } from '../find/find.ts';
import type { ClearDisksBody, ClearDisksStatus, EraseResult } from './schemas.ts';

/** The search reads all timers and the old part of each topic, so it gets more time than other requests. */
const TIMEOUT_MS = 3_600_000;

const NOTHING = { messages: 0, deadLetters: 0, timers: 0, streamKeys: 0, traces: 0 };

/** Erases a partition, and its copies in the queues that read it. */
export async function erase({
  edge,
  exchange,
  params: at,
  query: { keepCopies: keepsCopies },
}: Call<Record<'queue' | 'partition', string>, { keepCopies: boolean }>): Promise<
  Shown<typeof EraseResult>
> {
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
  return { success: true, ...at, erased: counts !== undefined, ...(counts ?? NOTHING) };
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
export async function clearDisks(
  edge: Edge,
  sent: z.infer<typeof ClearDisksBody> | undefined,
): Promise<Shown<typeof ClearDisksStatus>> {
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
  return {
    index,
    done: nodesPending.length + nodesMissing.length === 0,
    nodesPending,
    nodesMissing,
    ...(behind.length > 0 && {
      standbysBehind: behind.map((it) => it.slice(LINK_HOLD_PREFIX.length)),
    }),
  };
}

export async function search(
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
