// The handlers of `/streams/v1`. State is read from the leader: a runner computes its next cycle from it.

import { assert, encodeUtf8, formatUuid } from '@queen-ts/base';
import { readStreamPartitions, readStreamQueries, readStreamState } from '@queen-ts/engine';
import {
  BrokerError,
  DEFAULT_TENANT,
  parseStreamClaim,
  parseStreamCycle,
  parseStreamPartitionFilter,
  parseStreamQuery,
  parseStreamStateFilter,
  partitionIdText,
  streamCycleBody,
} from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import type { Reservation } from '../../http/budgets/byte-budget.ts';
import { bodyHandler, readState, refuseLongNames, submitCommand } from '../control.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { takeItemRoom } from '../../http/budgets/item-room.ts';
import { requestOptions } from '../request-options.ts';
import { pathSegment } from '../../http/request/target.ts';
import { withBody } from '../../http/body/with-body.ts';
import { withProducer } from '../../security/auth/producer.ts';
import type { Handler } from '../route.ts';
import { submitWithLinks } from '../transaction/links.ts';

/** Position in `/streams/v1/queries/:query`. */
const QUERY_SEGMENT = 3;

const NOT_FOUND = { error: 'not found' };

/** Queen MQ's clients look for the first two words. */
const MISMATCH =
  'config_hash mismatch: the query is registered with other steps. Choose another name, or send "reset":true to discard its state';

/** `POST /streams/v1/queries`. */
export function registerHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (exchange, body) => {
    const command = { ...parseStreamQuery(body), mintedId: edge.ids.mint(1) };
    const { name, configHash } = command;
    for (const queue of [command.sourceQueue, command.sinkQueue]) refuseLongNames({ queue });
    try {
      const { status, queryId } = await submitCommand(edge, { exchange, body }, command);
      const query = { query_id: queryId, name };
      if (status === 'mismatch') return json({ success: false, ...query, error: MISMATCH }, 409);
      const flags = { fresh: status === 'fresh', reset: status === 'reset' };
      return json({ success: true, ...query, config_hash: configHash, ...flags });
    } catch (error) {
      if (!isDenial(error)) throw error;
      return json({ success: false, denied: true, error: error.message, code: error.code }, 403);
    }
  });
}

/** `GET /streams/v1/queries`. */
export async function listQueries(edge: Edge): Promise<Response> {
  const queries = (await readState(edge, readStreamQueries)).map((query) => ({
    query_id: query.id,
    name: query.name,
    source_queue: query.sourceQueue,
    sink_queue: query.sinkQueue,
    config_hash: query.configHash,
    created_at: edge.broker.calendar.formatUs(query.createdUs),
    updated_at: edge.broker.calendar.formatUs(query.updatedUs),
  }));
  return json({ queries });
}

/** `DELETE /streams/v1/queries/:query`. */
export async function deleteQuery(edge: Edge, exchange: Exchange): Promise<Response> {
  const command = { kind: 'deleteStream', query: pathSegment(exchange, QUERY_SEGMENT) } as const;
  const { existed } = await submitCommand(edge, { exchange }, command);
  return json({ success: true, deleted: existed });
}

/** `POST /streams/v1/state/get`. */
export function stateHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (_exchange, body) => {
    const filter = parseStreamStateFilter(body);
    const state = await readState(edge, (view) => readStreamState(view, filter), 'leader');
    if (state === undefined) return json(NOT_FOUND, 404);
    const rows = state.rows.map(
      ({ key, value, updatedUs }) =>
        `{"key":${JSON.stringify(key)},"value":${value},"updated_at":"${edge.broker.calendar.formatUs(updatedUs)}"}`,
    );
    const rest = `"state_version":${state.version},"now_ms":${dateMs(edge, state.nowUs)}`;
    return jsonBytes(encodeUtf8(`{"success":true,"rows":[${rows.join(',')}],${rest}}`));
  });
}

/** `POST /streams/v1/state/partitions`. */
export function partitionsHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (_exchange, body) => {
    const filter = parseStreamPartitionFilter(body);
    const page = await readState(edge, (view) => readStreamPartitions(view, filter), 'leader');
    if (page === undefined) return json(NOT_FOUND, 404);
    const partitions = page.partitions.map(({ partition, name, queue, version, isCaughtUp }) => ({
      partition_id: partitionIdText(partition),
      partition: name,
      queue,
      updated_at: edge.broker.calendar.formatUs(version),
      state_version: version,
      ...(filter.group !== undefined && { caught_up: isCaughtUp }),
    }));
    const next = page.hasMore ? partitions.at(-1)!.partition_id : null;
    return json({ success: true, partitions, next, now_ms: dateMs(edge, page.nowUs) });
  });
}

/** `POST /streams/v1/claim`. */
export function claimHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (exchange, body) => {
    const { ids, ...claim } = parseStreamClaim(body);
    const command = { ...claim, leaseId: edge.ids.mint(1) };
    const { leaseId, nowUs, partitions } = await submitCommand(edge, { exchange, body }, command);
    if (partitions === undefined) return json(NOT_FOUND, 404);
    const expiresAt = edge.broker.calendar.formatUs(nowUs + claim.leaseSeconds * 1_000_000);
    return json({
      success: true,
      lease_id: formatUuid(leaseId),
      lease_seconds: claim.leaseSeconds,
      now_ms: dateMs(edge, nowUs),
      partitions: partitions.map(({ status, name = null }, i) => ({
        partition_id: ids[i],
        partition: name,
        status,
        ...(status === 'claimed' && { lease_expires_at: expiresAt }),
      })),
    });
  });
}

/** `POST /streams/v1/cycle`. It may store messages, so its body counts against the push budget. */
export function cycleHandler(edge: Edge): Handler {
  const { config, counters } = edge;
  const context = {
    hashKey: edge.broker.hashKey,
    mintIds: (count: number) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    headerLimits: config.headerLimits,
  };
  const handle = async (
    exchange: Exchange,
    body: Uint8Array,
    reservation: Reservation,
  ): Promise<Response> => {
    const request = parseStreamCycle(body, withProducer(context, exchange));
    const pushCount = request.command.push?.itemCount ?? 0;
    await takeItemRoom(reservation, pushCount + request.opCount);
    const options = requestOptions(edge, { exchange, body, timeoutMs: config.statementTimeoutMs });
    const outcome = await (request.command.push?.links === undefined
      ? edge.encryption.submit(request.command, options)
      : submitWithLinks(edge, request.command, options));
    if (outcome.kind === 'refused') return refusalResponse(outcome, counters);
    assert(outcome.kind === 'streamCycle', () => `a cycle came to ${outcome.kind}`);
    const { committed, failure } = outcome;
    if (committed === undefined) {
      const { reason, message } = failure!;
      return json({ success: false, error: message, reason }, reason === 'not_found' ? 404 : 200);
    }
    counters.pushMessages += pushCount;
    counters.ackMessages += committed.ack?.count ?? 0;
    return json(streamCycleBody(request, committed, outcome.linkIds));
  };
  const admission = { budget: edge.pushBudget, bytesMax: config.bodyBytesMax };
  return (exchange) => withBody(exchange, admission, handle);
}

function dateMs({ broker }: Edge, logUs: number): number {
  return Math.floor(broker.calendar.dateUs(logUs) / 1000);
}

/** Queen MQ's runners recognize a refused registration by `denied`. */
function isDenial(error: unknown): error is BrokerError {
  return error instanceof BrokerError && ['feature_gated', 'quota_exceeded'].includes(error.code);
}
