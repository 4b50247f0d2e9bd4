// POST /api/v1/push (wire contract §1).

import { assert } from '@queen-ts/base';
import {
  asksForCounts,
  DEFAULT_TENANT,
  EMPTY_PUSH_ANSWER,
  Findings,
  inflationBytes,
  parsePush,
  parsePushInSteps,
  PUSH_STATUS,
  renderPush,
  renderPushCounts,
  renderPushInSteps,
  TIMER_LIMITS_DEFAULT,
} from '@queen-ts/protocol';
import type { PushContext } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { binarySettings } from '../../http/body/binary-body.ts';
import type { Reservation } from '../../http/budgets/byte-budget.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { takeItemRoom } from '../../http/budgets/item-room.ts';
import { paced } from '../../system/paced.ts';
import { withBody } from '../../http/body/with-body.ts';
import { withProducer } from '../../security/auth/producer.ts';
import type { Handler } from '../route.ts';
import { submitPush } from './submit-push.ts';

/** A larger body is parsed, and its response rendered, in steps between which others are served. */
const AT_ONCE_BYTES_MAX = 1024 * 1024;

/** Shared by the requests that are parsed at once: it is filled and reported within one turn of the event loop. */
const sharedFindings = new Findings();

export function pushHandler(edge: HotEdge): Handler {
  const context: PushContext = {
    hashKey: edge.broker.hashKey,
    mintIds: (count) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    headerLimits: edge.config.headerLimits,
    delaySettings: {
      limits: edge.config.timerLimits ?? TIMER_LIMITS_DEFAULT,
      nowUs: () => edge.clock.wallUs(),
    },
    binary: binarySettings(edge.config.bodyBytesMax),
    scratch: edge.scratch.push,
  };
  const admission = { budget: edge.pushBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = (
    exchange: Exchange,
    body: Uint8Array,
    reservation: Reservation,
  ): Promise<Response> => push(edge, context, { exchange, body, reservation });
  return (exchange) => withBody(exchange, admission, handle);
}

async function push(
  edge: HotEdge,
  context: PushContext,
  request: {
    readonly exchange: Exchange;
    readonly body: Uint8Array;
    readonly reservation: Reservation;
  },
): Promise<Response> {
  const { exchange, body, reservation } = request;
  const { counters } = edge;
  counters.pushRequests += 1;
  const inflatedBytes = inflationBytes(body, edge.config.bodyBytesMax);
  if (inflatedBytes > 0) await reservation.widen(reservation.bytes + inflatedBytes);
  const isLarge = body.length + inflatedBytes > AT_ONCE_BYTES_MAX;
  const findings = isLarge ? new Findings() : sharedFindings;
  const own = withProducer(context, exchange);
  const command = isLarge
    ? await paced(edge.clock, parsePushInSteps(body, { ...own, scratch: undefined }, findings))
    : parsePush(body, own, findings);
  reportFindings(exchange, findings, body);
  if (command.kind === 'refused') return refusalResponse(command, counters);
  if (command.kind === 'nothing') return jsonBytes(EMPTY_PUSH_ANSWER, 201);
  const room = takeItemRoom(reservation, command.itemCount);
  if (room !== undefined) await room;
  const outcome = await submitPush(edge, command, { exchange, body });
  if (outcome.kind === 'refused') return refusalResponse(outcome, counters);
  assert(outcome.kind === 'push', () => `a push came to ${outcome.kind}`);
  counters.pushMessages += command.itemCount;
  if (command.expectedOffsets && outcome.statuses.includes(PUSH_STATUS.CONFLICT)) {
    counters.pushConflicts += 1;
  }
  if (asksForCounts(body)) return jsonBytes(renderPushCounts(outcome), 201);
  if (!isLarge) return jsonBytes(renderPush(outcome, command), 201);
  return jsonBytes(await paced(edge.clock, renderPushInSteps(outcome, command)), 201);
}
