// The handlers of KV. Reads are commands too: the leader's clock decides what has expired.

import { encodeUtf8 } from '@queen-ts/base';
import { readKvNamespaces, readKvRows } from '@queen-ts/engine';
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
import { json, jsonBytes } from '../../http/response/responses.ts';
import { bodyHandler, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { requestOptions } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { pathRest, pathSegment, rawQuery } from '../../http/request/target.ts';
import type { Handler } from '../route.ts';
import { guardProtectedRow } from './protected-row.ts';
import { takeReadRoom } from './read-room.ts';
import { isUnconditional } from './read-size.ts';

/** Positions in `/api/v1/kv/:ns/:key`. */
const SEGMENT = { NAMESPACE: 3, KEY: 4 } as const;

type Results = Omit<KvOutcome, 'kind'>;

/** `POST /api/v1/kv`. */
export function callHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (exchange, body) => {
    const findings = new Findings();
    const ops = parseKvCall(body, findings);
    reportFindings(exchange, findings, body);
    const outcome = await submit(edge, { exchange, body }, ops);
    if (outcome.precondition !== undefined) return preconditionFailed(outcome.precondition);
    const results = ops.map(
      (op, i) => `{"index":${i},${renderKvResult(op, outcome, i, edge.broker.calendar)}}`,
    );
    return jsonText(`{"results":[${results.join(',')}]}`);
  });
}

/** `GET`, `PUT` or `DELETE` of one key. */
export function pathHandler(edge: Edge, name: 'get' | 'put' | 'delete'): Handler {
  const handle = async (exchange: Exchange, body?: Uint8Array): Promise<Response> => {
    refuseQuery(exchange);
    const ns = pathSegment(exchange, SEGMENT.NAMESPACE);
    const op = parseKvPath(name, { ns, key: pathRest(exchange, SEGMENT.KEY) }, body);
    review(exchange, body);
    const outcome = await submit(edge, { exchange, body }, [op]);
    if (outcome.precondition !== undefined) return preconditionFailed(outcome.precondition);
    const found = name === 'get' ? outcome.results[0]?.rows[0] : undefined;
    const headers = found && { ETag: `"${found.version}"` };
    return jsonText(`{"index":0,${renderKvResult(op, outcome, 0, edge.broker.calendar)}}`, headers);
  };
  return name === 'get' ? (exchange) => handle(exchange) : bodyHandler(edge, handle);
}

/** `POST /api/v1/resources/kv/list`. */
export function listHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (exchange, body) => {
    refuseQuery(exchange);
    const op = parseKvList(body);
    review(exchange, body);
    const outcome = await submit(edge, { exchange }, [op]);
    return jsonText(`{${renderKvResult(op, outcome, 0, edge.broker.calendar)}}`);
  });
}

/** `GET /api/v1/resources/kv/namespaces`. */
export function namespacesHandler(edge: Edge): Handler {
  return async (exchange) => {
    refuseQuery(exchange);
    return json(await readState(edge, readKvNamespaces, 'leader'));
  };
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
  const room = takeReadRoom(edge, ops);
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

function refuseQuery(exchange: Exchange): void {
  if (rawQuery(exchange) === '') return;
  const detail =
    'this route takes no query: send options in the JSON body, and "?" in a key as "%3F"';
  throw new InputError('kv_bad_request', 'kv_no_query_string', detail);
}

function preconditionFailed(precondition: KvPrecondition): Response {
  const members = renderPrecondition(precondition, precondition.opIndex);
  return jsonText(`{"reason":"kv_precondition",${members}}`);
}

function jsonText(text: string, headers?: Readonly<Record<string, string>>): Response {
  return jsonBytes(encodeUtf8(text), 200, headers);
}
