// The routes that stream runners use. State is read from the leader: a runner computes its next cycle from it.

import { formatUuid } from '@queen-ts/base';
import { readStreamPartitions, readStreamQueries, readStreamState } from '@queen-ts/engine';
import {
  BrokerError,
  parseStreamClaim,
  parseStreamPartitionFilter,
  parseStreamQuery,
  parseStreamStateFilter,
  partitionIdText,
} from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { STORE_ERRORS } from '../../http/operation.ts';
import { rows, verbatim } from '../../http/response/paced-json.ts';
import { feature, Reply, returns, route, takesBytes } from '../contract/index.ts';
import { readState, refuseLongNames, submitCommand } from '../control.ts';
import { commitCycle } from './cycle.ts';
import * as schemas from './schemas.ts';

const STREAMS = { role: 'read-write' } as const;

const QUERY = { query_id: '0199c82c-c000-7000-8000-000000000001' };
const PLACE = { ...QUERY, partition_id: '7175656e-7473-8000-8000-000000000001' };
const NOW = { now_ms: 1_760_000_000_000 };

const NOT_FOUND = returns(
  schemas.StreamNotFound,
  { error: 'not found' },
  'The caller has no such query or partition.',
);

/** Queen MQ's clients look for the first two words. */
const MISMATCH =
  'config_hash mismatch: the query is registered with other steps. Choose another name, or send "reset":true to discard its state';

export const STREAMS_API = feature({ section: 'Streams', scope: 'tenant', schemas }, [
  route({
    ...STREAMS,
    on: 'POST /streams/v1/queries',
    id: 'registerStreamQuery',
    summary: 'Registers a query, or confirms the one of that name.',
    description: 'Its queues need not exist. A reset keeps the id and moves no cursor.',
    body: takesBytes(schemas.StreamQueryBody, {
      start: { name: 'totals', source_queue: 'orders', config_hash: 'v1' },
    }),
    responses: {
      200: returns(
        schemas.StreamRegistered,
        { success: true, ...QUERY, name: 'totals', config_hash: 'v1', fresh: true, reset: false },
        'The query is registered with this hash.',
      ),
      403: returns(
        schemas.StreamDenied,
        { success: false, denied: true, error: 'the tenant is suspended', code: 'feature_gated' },
        'A new name, of a tenant that is suspended or may have no more queries.',
      ),
      409: returns(
        schemas.StreamMismatch,
        { success: false, ...QUERY, name: 'totals', error: 'config_hash mismatch' },
        'The query has another hash, and `reset` was not set.',
      ),
    },
    errors: ['state_full'],
    async handle({ edge, write, body }) {
      const command = { ...parseStreamQuery(body), mintedId: edge.ids.mint(1) };
      for (const queue of [command.sourceQueue, command.sinkQueue]) refuseLongNames({ queue });
      try {
        const { status, queryId } = await submitCommand(edge, write, command);
        const query = { query_id: queryId, name: command.name };
        if (status === 'mismatch')
          return new Reply(409, { success: false, ...query, error: MISMATCH });
        const flags = { fresh: status === 'fresh', reset: status === 'reset' };
        return { success: true, ...query, config_hash: command.configHash, ...flags };
      } catch (error) {
        if (
          !(error instanceof BrokerError) ||
          (error.code !== 'feature_gated' && error.code !== 'quota_exceeded')
        )
          throw error;
        // Queen MQ's runners recognize a refused registration by `denied`.
        return new Reply(403, {
          success: false,
          denied: true,
          error: error.message,
          code: error.code,
        });
      }
    },
  }),
  route({
    ...STREAMS,
    on: 'GET /streams/v1/queries',
    id: 'listStreamQueries',
    summary: 'Lists the registered queries.',
    responses: { 200: returns(schemas.StreamQueryList, { queries: [] }, 'By name.') },
    async handle({ edge }) {
      const queries = (await readState(edge, readStreamQueries)).map((query) => ({
        query_id: query.id,
        name: query.name,
        source_queue: query.sourceQueue,
        sink_queue: query.sinkQueue,
        config_hash: query.configHash,
        created_at: edge.broker.calendar.formatUs(query.createdUs),
        updated_at: edge.broker.calendar.formatUs(query.updatedUs),
      }));
      return { queries };
    },
  }),
  route({
    ...STREAMS,
    on: 'DELETE /streams/v1/queries/:query',
    id: 'deleteStreamQuery',
    summary: 'Deletes a query and its state.',
    description: 'Its consumer group stays.',
    responses: {
      200: returns(
        schemas.StreamDeleted,
        { success: true, deleted: true },
        '`deleted` is false when there was no such query.',
      ),
    },
    async handle({ edge, write, params }) {
      const { existed } = await submitCommand(edge, write, { kind: 'deleteStream', ...params });
      return { success: true, deleted: existed };
    },
  }),
  route({
    ...STREAMS,
    on: 'POST /streams/v1/state/get',
    id: 'getStreamState',
    takesJoinedCalls: true,
    role: 'read-only',
    summary: 'Reads the state of a query in one partition.',
    body: takesBytes(schemas.StreamStateBody, { all: PLACE }),
    responses: {
      200: returns(
        schemas.StreamStateRows,
        { success: true, rows: [], state_version: 0, ...NOW },
        'The rows that pass every filter, in key order.',
      ),
      404: NOT_FOUND,
    },
    async handle({ edge, body }) {
      const filter = parseStreamStateFilter(body);
      const state = await readState(edge, (view) => readStreamState(view, filter), 'leader');
      if (state === undefined) return new Reply(404, { error: 'not found' });
      const listed = rows(state.rows, ({ key, value, updatedUs }) => ({
        key,
        value: verbatim(value),
        updated_at: edge.broker.calendar.formatUs(updatedUs),
      }));
      return {
        success: true,
        rows: listed,
        state_version: state.version,
        now_ms: dateMs(edge, state.nowUs),
      };
    },
  }),
  route({
    ...STREAMS,
    on: 'POST /streams/v1/state/partitions',
    id: 'listStreamPartitions',
    submitsNothing: true,
    returnsPages: true,
    summary: 'Lists the partitions in which a query has state.',
    body: takesBytes(schemas.StreamPartitionsBody, { all: QUERY }),
    responses: {
      200: returns(
        schemas.StreamPartitionList,
        { success: true, partitions: [], next: null, ...NOW },
        'Oldest partition first.',
      ),
      404: NOT_FOUND,
    },
    async handle({ edge, body }) {
      const filter = parseStreamPartitionFilter(body);
      const page = await readState(edge, (view) => readStreamPartitions(view, filter), 'leader');
      if (page === undefined) return new Reply(404, { error: 'not found' });
      const partitions = page.partitions.map(({ partition, name, queue, version, isCaughtUp }) => ({
        partition_id: partitionIdText(partition),
        partition: name,
        queue,
        updated_at: edge.broker.calendar.formatUs(version),
        state_version: version,
        ...(filter.group !== undefined && { caught_up: isCaughtUp }),
      }));
      const next = page.hasMore ? partitions.at(-1)!.partition_id : null;
      return { success: true, partitions, next, now_ms: dateMs(edge, page.nowUs) };
    },
  }),
  route({
    ...STREAMS,
    on: 'POST /streams/v1/claim',
    id: 'claimStreamPartitions',
    summary: 'Leases idle partitions, so that one runner closes their windows.',
    description: 'The lease has no messages. A cycle that acks it with `count` 0 ends it.',
    body: takesBytes(schemas.StreamClaimBody, {
      one: { ...QUERY, partition_ids: [PLACE.partition_id] },
    }),
    responses: {
      200: returns(
        schemas.StreamClaimed,
        {
          success: true,
          lease_id: QUERY.query_id,
          lease_seconds: 30,
          ...NOW,
          partitions: [{ partition_id: PLACE.partition_id, partition: 'cust-42', status: 'busy' }],
        },
        'The status of each partition.',
      ),
      404: NOT_FOUND,
    },
    errors: ['no_such_route'],
    async handle({ edge, write, body }) {
      const { ids, ...claim } = parseStreamClaim(body);
      const command = { ...claim, leaseId: edge.ids.mint(1) };
      const { leaseId, nowUs, partitions } = await submitCommand(edge, write, command);
      if (partitions === undefined) return new Reply(404, { error: 'not found' });
      const expiresAt = edge.broker.calendar.formatUs(nowUs + claim.leaseSeconds * 1_000_000);
      return {
        success: true,
        lease_id: formatUuid(leaseId),
        lease_seconds: claim.leaseSeconds,
        now_ms: dateMs(edge, nowUs),
        partitions: partitions.map(({ status, name = null }, i) => ({
          partition_id: ids[i]!,
          partition: name,
          status,
          ...(status === 'claimed' && { lease_expires_at: expiresAt }),
        })),
      };
    },
  }),
  route({
    ...STREAMS,
    on: 'POST /streams/v1/cycle',
    id: 'commitStreamCycle',
    takesJoinedCalls: true,
    input: { unsupported: ['expectedOffset'] },
    summary: 'Changes state, pushes results and acks a batch, all or nothing.',
    body: takesBytes(schemas.StreamCycleBody, {
      flush: {
        ...PLACE,
        state_ops: [{ type: 'delete', key: 'window' }],
        push_items: [{ queue: 'totals', payload: { sum: 3 } }],
        ack: null,
      },
    }),
    responses: {
      200: returns(
        schemas.StreamCycleResult,
        { success: false, error: 'invalid or expired lease', reason: 'rejected_ack' },
        'Committed, or with `success` false not applied at all.',
      ),
      404: returns(
        schemas.StreamCycleFailed,
        { success: false, error: 'query not found', reason: 'not_found' },
        NOT_FOUND.description,
      ),
    },
    errors: [...STORE_ERRORS, 'maintenance', 'payload_too_large', 'state_full'],
    bodyBudget: 'pushBudget',
    handle: commitCycle,
  }),
]);

function dateMs({ broker }: Edge, logUs: number): number {
  return Math.floor(broker.calendar.dateUs(logUs) / 1000);
}
