// The handlers of KV. Reads are commands too: the leader's clock decides what has expired.

import { encodeUtf8 } from '@queen-ts/base';
import { readKvRows } from '@queen-ts/engine';
import {
  BrokerError,
  Findings,
  InputError,
  isKvWrite,
  parseKvCall,
  parseKvList,
  parseKvPath,
  renderKvResult,
  renderPrecondition,
} from '@queen-ts/protocol';
import type { KvOp, KvOutcome, KvPrecondition, Outcome } from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { rawQuery } from '../../http/request/target.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import type { Call } from '../contract/index.ts';
import { readState } from '../control.ts';
import { requestOptions } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { guardProtectedRow } from './protected-row.ts';
import { takeReadRoom } from './read-room.ts';
import { isUnconditional } from './read-size.ts';

type Results = Omit<KvOutcome, 'kind'>;

type BodyCall = Call<unknown, unknown, Uint8Array>;

/** Runs a list of operations. */
export async function callKv({ edge, exchange, write, body }: BodyCall): Promise<Rendered<never>> {
  const findings = new Findings();
  const ops = parseKvCall(body, findings);
  reportFindings(exchange, findings, body);
  const outcome = await submit(edge, write, ops);
  if (outcome.precondition !== undefined) return preconditionFailed(outcome.precondition);
  const results = ops.map(
    (op, i) => `{"index":${i},${renderKvResult(op, outcome, i, edge.broker.calendar)}}`,
  );
  return verbatim(`{"results":[${results.join(',')}]}`);
}

/** `GET`, `PUT` or `DELETE` of one key. */
export async function callOneKey(
  { edge, exchange, write, params }: Call<Record<'ns' | 'key', string>>,
  name: 'get' | 'put' | 'delete',
): Promise<Rendered<never> | Response> {
  refuseQuery(exchange);
  const op = parseKvPath(name, params, write.body);
  review(exchange, write.body);
  const outcome = await submit(edge, write, [op]);
  if (outcome.precondition !== undefined) return preconditionFailed(outcome.precondition);
  const found = name === 'get' ? outcome.results[0]?.rows[0] : undefined;
  const result = `{"index":0,${renderKvResult(op, outcome, 0, edge.broker.calendar)}}`;
  return jsonBytes(encodeUtf8(result), 200, found && { ETag: `"${found.version}"` });
}

/** Lists a page of a namespace. */
export async function listKv({ edge, exchange, body }: BodyCall): Promise<Rendered<never>> {
  refuseQuery(exchange);
  const op = parseKvList(body);
  review(exchange, body);
  const outcome = await submit(edge, { exchange }, [op]);
  return verbatim(`{${renderKvResult(op, outcome, 0, edge.broker.calendar)}}`);
}

/** Throws the refusal of a KV or lock call. A refusal that is specific to them has its code in `error`, as in Queen MQ. */
export function throwIfRefused(outcome: Outcome): void {
  if (outcome.kind !== 'refused') return;
  const { code, message, retryAfterSeconds } = outcome;
  if (code === 'kv_disabled' || code === 'feature_gated') throw new InputError(code, code, message);
  throw new BrokerError(code, message, { retryAfterSeconds });
}

/** A call that writes nothing ignores `Idempotency-Key`. */
async function submit(edge: Edge, write: Write, ops: readonly KvOp[]): Promise<Results> {
  guardProtectedRow(write.exchange, ops);
  const room = takeReadRoom(edge, write.exchange, ops);
  if (room !== undefined) await room;
  const timeoutMs = edge.config.statementTimeoutMs;
  const outcome = await (ops.some(isKvWrite)
    ? edge.broker.submit({ kind: 'kv', ops }, requestOptions(edge, { ...write, timeoutMs }))
    : edge.broker
        .submit({ kind: 'kvRead', ops }, { deadlineUs: deadlineIn(edge, timeoutMs) })
        .catch((error: unknown) => readUnplanned(edge, ops, error)));
  throwIfRefused(outcome);
  const results = outcome as Results;
  edge.counters.state.countKv(ops, results);
  return results;
}

/**
 * Serves a read that a standby or a fence refused to plan, and rethrows any other error. A `check` stays
 * refused: its caller acts on the result, and the other site may have changed the row.
 */
function readUnplanned(edge: Edge, ops: readonly KvOp[], error: unknown): Promise<Outcome> {
  const isStandby = error instanceof BrokerError && error.code === 'standby';
  if (!isStandby || !ops.every(isUnconditional)) throw error;
  return readState(edge, (view) => readKvRows(view, ops), 'leader');
}

/** Unknown fields are looked for after parsing, so that the parser's finer reasons come first. */
function review(exchange: Exchange, body: Uint8Array | undefined): void {
  const findings = new Findings();
  findings.needsReview = true;
  reportFindings(exchange, findings, body);
}

export function refuseQuery(exchange: Exchange): void {
  if (rawQuery(exchange) === '') return;
  const detail =
    'this route takes no query: send options in the JSON body, and "?" in a key as "%3F"';
  throw new InputError('kv_bad_request', 'kv_no_query_string', detail);
}

function preconditionFailed(precondition: KvPrecondition): Rendered<never> {
  const members = renderPrecondition(precondition, precondition.opIndex);
  return verbatim(`{"reason":"kv_precondition",${members}}`);
}
