// Several calls of one route in one request (docs/reference/binary-forms.md). Each call gets an exchange of its own, so
// it is checked, limited, applied and refused as if it had come alone.

import type { Caller } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import { Context } from 'hono';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { HotEdge } from '../../edge.ts';
import { withBody } from '../../http/body/with-body.ts';
import { SMALL_BYTES_MAX } from '../../http/budgets/byte-budget.ts';
import { takeItemRoom } from '../../http/budgets/item-room.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { EdgeEnv, Exchange, JoinedCall } from '../../http/exchange.ts';
import { WARNING_HEADER, warningHeader } from '../../http/input/warn.ts';
import { principalOf, setPrincipal } from '../../http/request/principal.ts';
import { errorResponse } from '../../http/response/error-response.ts';
import { bodyOf, jsonBytes } from '../../http/response/responses.ts';
import { requireRole, setRoleCheck } from '../../security/auth/operation-role.ts';
import type { Handler } from '../route.ts';

const JOINED_TYPE = 'application/x-queen-calls';
const CALLS_MAX = 256;

/** Begins each call and each result. JSON never holds it. */
const SEPARATOR = '\u001E';

/** With this in `Accept`, the results come one by one if a call takes longer than {@link PARTS_AFTER_MS}. */
const PARTS_TYPE = `${JOINED_TYPE}; parts=true`;
const PARTS_AFTER_MS = 100;
const [PART_MARK, PART_END] = ['\u001D', '\u001F'];

/** What a call takes while it runs, in items of a push. */
const ITEMS_PER_CALL = 16;

/** For this long in one turn of the event loop, the joined requests of a caller may begin. */
const TURN_US = 5000;

/** Lets `handler` also serve joined calls. */
export function joinable(edge: HotEdge, handler: Handler): Handler {
  const bytesMax = Math.min(SMALL_BYTES_MAX, edge.config.bodyBytesMax);
  const admission = { budget: edge.pushBudget, bytesMax };

  // Node takes a thousand messages of a worker thread in one turn, and each may be a request of 256 calls.
  const turnStartsUs = new Map<Caller, number>();
  const mayBegin = (caller: Caller): boolean => {
    const nowUs = edge.clock.monotonicUs();
    if (turnStartsUs.size === 0) setImmediate(() => turnStartsUs.clear());
    if (!turnStartsUs.has(caller)) turnStartsUs.set(caller, nowUs);
    return nowUs - turnStartsUs.get(caller)! < TURN_US;
  };

  const run = async (call: Exchange, position: number): Promise<Response> => {
    try {
      // The first call was counted with the request.
      const refusal = position === 0 ? undefined : principalOf(call).session?.charge();
      if (refusal !== undefined) throw refusal;
      return await handler(call);
    } catch (error) {
      return errorResponse(edge, error as Error, { path: call.req.path });
    }
  };

  // The body keeps its room until the last call has ended, which may be after the response has begun.
  const runAll = (exchange: Exchange): Promise<Response> =>
    new Promise((respond, reject) => {
      withBody(exchange, admission, async (_, body, reservation) => {
        const sent = splitCalls(exchange, body);
        await takeItemRoom(reservation, sent.length * ITEMS_PER_CALL);
        while (!mayBegin(reservation.caller)) await nextTurn();
        const calls = sent.map((call) => exchangeOf(exchange, call));
        const outgoing = exchange.env?.outgoing?.setMaxListeners(0);
        const responses = calls.map(run);
        const all = Promise.all(responses);
        if (acceptsParts(exchange) && (await isSlow(all))) {
          respond(new Response(inParts(responses), { headers: headersOf(calls) }));
          await all;
          return;
        }
        const results = await joinResults(await all);
        const size = { bytes: results.length, mayHaveChanged: true };
        edge.responses.admit(reservation.caller, outgoing, size);
        respond(jsonBytes(results, 200, headersOf(calls)));
      }).catch(reject);
    });

  return (exchange) =>
    requestHeader(exchange, 'content-type') === JOINED_TYPE ? runAll(exchange) : handler(exchange);
}

function headersOf(calls: readonly Exchange[]): Record<string, string> {
  const warning = calls.map(warningHeader).find(Boolean);
  return { 'Content-Type': JOINED_TYPE, ...(warning && { [WARNING_HEADER]: warning }) };
}

/** Only ephemeral calls wait for different members. Their results are small, so the parts take no room. */
function acceptsParts(exchange: Exchange): boolean {
  const isEphemeral = exchange.req.path.includes('/ephemeral/');
  return isEphemeral && requestHeader(exchange, 'accept')?.includes(PARTS_TYPE) === true;
}

function isSlow(work: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, PARTS_AFTER_MS, true);
    const end = (): void => {
      clearTimeout(timer);
      resolve(false);
    };
    work.then(end, end);
  });
}

/** Each result as soon as it is there, with the position of its call. */
function inParts(responses: readonly Promise<Response>[]): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async start(controller) {
      const write = async (response: Promise<Response>, position: number): Promise<void> => {
        const result = await joinResults([await response]);
        const [head, end] = [Buffer.from(`${PART_MARK}${position}`), Buffer.from(PART_END)];
        controller.enqueue(Buffer.concat([head, result, end]));
      };
      // This rejects if the client has left, which only ends the stream.
      await Promise.all(responses.map(write));
      controller.close();
    },
  });
}

function splitCalls(exchange: Exchange, bytes: Uint8Array): JoinedCall[] {
  for (const name of ['idempotency-key', 'content-encoding']) {
    if (requestHeader(exchange, name) === undefined) continue;
    throw new BrokerError('bad_request', `joined calls take no ${name} header: leave it out`);
  }
  const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const calls: Omit<JoinedCall, 'count'>[] = [];
  let start = 0;
  do {
    const next = body.indexOf(SEPARATOR, start + 1);
    const end = next < 0 ? body.length : next;
    const keyEnd = body.indexOf('\n', start);
    if (body[start] !== SEPARATOR.charCodeAt(0) || keyEnd < 0 || keyEnd >= end) {
      const message = `joined call ${calls.length} is malformed: send the byte 0x1E, an idempotency key or none, a line feed, and JSON`;
      throw new BrokerError('bad_body', message);
    }
    if (calls.length === CALLS_MAX)
      throw new BrokerError('bad_body', `join at most ${CALLS_MAX} calls in one request`);
    const key = body.toString('latin1', start + 1, keyEnd) || undefined;
    calls.push({ key, body: bytes.subarray(keyEnd + 1, end) });
    start = end;
  } while (start < body.length);
  return calls.map(({ key, body: json }) => ({ key, body: json, count: calls.length }));
}

function exchangeOf(request: Exchange, call: JoinedCall): Exchange {
  const { raw, path } = request.req;
  const exchange = new Context<EdgeEnv>(raw, { env: { ...request.env, call }, path });
  setPrincipal(exchange, principalOf(request));
  setRoleCheck(exchange, (role, what) => requireRole(request, role, what));
  return exchange;
}

async function joinResults(responses: readonly Response[]): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  for (const response of responses) {
    const { status } = response;
    const retryAfter = status < 400 ? null : response.headers.get('retry-after');
    pieces.push(
      Buffer.from(`${SEPARATOR}${status}${retryAfter === null ? '' : ` ${retryAfter}`}\n`),
      bodyOf(response) ?? Buffer.from((await response.text()).replaceAll(SEPARATOR, ' ')),
    );
  }
  return Buffer.concat(pieces);
}
