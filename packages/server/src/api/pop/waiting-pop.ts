// One pop, from its claim to its response. It may wait for a long time, so it keeps no reference to its request. Its
// claim is released if the client has disconnected.

import { assert } from '@queen-ts/base';
import { BrokerError, dropClaims, renderFramedPop, renderPop } from '@queen-ts/protocol';
import type { Outcome, PopOutcome, PopPath, PopRequest, RequestId } from '@queen-ts/protocol';
import type { ServerResponse } from 'node:http';
import { deadlineIn } from '../../edge.ts';
import { ResponseRoom } from '../../http/budgets/response-room.ts';
import type { HotEdge } from '../../edge.ts';
import { empty, framedPop, jsonBytes, LARGE_BODY_BYTES } from '../../http/response/responses.ts';
import { ClientPresence, pendingEndsSeen, watchDelivery } from '../../http/sockets/delivery.ts';
import { errorResponse, refusalResponse } from '../../http/response/error-response.ts';
import type { AnyLongWork } from '../../http/response/long-responses.ts';
import { paced } from '../../system/paced.ts';
import { pauseReason } from '../flow-control/pause-text.ts';

/** What the engine allows one pop unless a single message is larger, and what it counts for the fields of a message. */
const POP_BYTES_MAX = 16 * 1024 * 1024;
const MESSAGE_BYTES = 256;

/** The body of a 200, and whether it is `QPF1`. */
interface Rendered {
  readonly body: Uint8Array | undefined;
  readonly isFramed: boolean;
  /** Whether it is the empty pop of a filtered group, which has a body too. */
  readonly isEmpty: boolean;
  /** Why there is no message, if there is none: the value of `Queen-Pop-Reason`. */
  readonly emptyReason: string;
}

/** A pop that was handed to the broker. */
export class WaitingPop implements AnyLongWork {
  readonly client = new ClientPresence();
  readonly due: Promise<void>;
  readonly #edge: HotEdge;
  readonly #path: PopPath;
  readonly #acceptsFrames: boolean;
  readonly #acceptsRuns: boolean;
  readonly #autopilot: PopRequest['autopilot'];
  readonly #hasFilter: boolean;
  #outcome: Outcome | undefined;
  #error: unknown;

  /** Submits the pop to the broker. */
  constructor(
    edge: HotEdge,
    path: PopPath,
    {
      acceptsFrames,
      acceptsRuns = false,
      autopilot,
      command,
      wait,
      timeoutMs,
      requestId,
    }: PopRequest & { readonly requestId: RequestId | undefined; readonly acceptsRuns?: boolean },
  ) {
    this.#edge = edge;
    this.#path = path;
    this.#acceptsFrames = acceptsFrames;
    this.#acceptsRuns = acceptsRuns;
    this.#autopilot = autopilot;
    this.#hasFilter = command.where !== undefined;
    const deadlineUs = deadlineIn(edge, timeoutMs);
    const options = { deadlineUs, wait, signal: this.client, requestId };
    this.due = edge.broker.pop(command, options).then(
      (outcome) => {
        this.#outcome = outcome;
      },
      (error: unknown) => {
        this.#error = error;
      },
    );
  }

  /**
   * Builds the response, once it is due. Rejects with what the broker rejected with, or when it cannot
   * be rendered. `outgoing` is undefined when there is no socket behind the request.
   */
  async respond(outgoing: ServerResponse | undefined): Promise<Response> {
    if (this.#outcome?.kind === 'refused')
      return refusalResponse(this.#outcome, this.#edge.counters);
    const { body, isFramed, isEmpty, emptyReason } = await this.deliver(outgoing);
    if (body === undefined) return empty(204, { 'Queen-Pop-Reason': emptyReason });
    if (isEmpty) return jsonBytes(body, 200, { 'Queen-Pop-Reason': emptyReason });
    return isFramed ? framedPop(body) : jsonBytes(body);
  }

  /**
   * As {@link respond}, for a caller that builds the response itself and must send it on `outgoing`. A refusal is
   * thrown as a BrokerError.
   * @param sideKeys further members for the JSON object in a `QPF1` body.
   */
  async deliver(outgoing: ServerResponse | undefined, sideKeys?: object): Promise<Rendered> {
    const { counters } = this.#edge;
    const outcome = this.#outcome;
    if (outcome === undefined) throw this.#error;
    if (outcome.kind === 'refused') throw new BrokerError(outcome.code, outcome.message);
    assert(outcome.kind === 'pop', () => `a pop came to ${outcome.kind}`);
    const rendered = await this.#render(outcome, outgoing, sideKeys);
    if (outcome.claims.length === 0) counters.popEmpty += 1;
    counters.popMessages += outcome.messageCount;
    if (outgoing !== undefined && isLeased(outcome)) {
      await pendingEndsSeen();
      watchDelivery(outgoing, () => this.#takeBack(outcome));
    }
    dropClaims(outcome);
    return rendered;
  }

  refuse(error: Error): Response {
    return errorResponse(this.#edge, error, { path: `pop of ${JSON.stringify(this.#path)}` });
  }

  discard(): void {
    const outcome = this.#outcome;
    if (outcome?.kind === 'pop' && isLeased(outcome)) this.#takeBack(outcome);
  }

  async #render(
    received: PopOutcome,
    outgoing: ServerResponse | undefined,
    sideKeys: object | undefined,
  ): Promise<Rendered> {
    const { broker, clock, encryption, receipts, responses, caller } = this.#edge;
    const queue = this.#path.kind === 'labels' ? '' : this.#path.queue;
    // The broker knows the payloads by this very object.
    const payloads = broker.payloadsOf(received);
    // A repeated pop lacks `filtered` if its messages are gone.
    const outcome: PopOutcome = this.#hasFilter ? { filtered: 'current', ...received } : received;
    const { calendar } = broker;
    const autopilot = this.#autopilot;
    const { opener } = encryption;
    const source = { payloads, opener, signer: receipts, queue, calendar, autopilot };
    const bytes = responseBytesOf(outcome);
    const isCounted = outgoing !== undefined && bytes >= LARGE_BODY_BYTES;
    const room = isCounted ? new ResponseRoom(responses, caller, outgoing) : undefined;
    if (room !== undefined) room.waitsIndefinitely = outcome.autoAck;
    try {
      const wait = room?.reserve(bytes);
      if (wait !== undefined) await wait;
      const framed = this.#acceptsFrames
        ? renderFramedPop(outcome, {
            ...source,
            signer: this.#acceptsRuns ? receipts : undefined,
            sideKeys: autopilot ? { ...sideKeys, autopilot } : sideKeys,
          })
        : undefined;
      const body = framed ?? (await paced(clock, renderPop(outcome, source)));
      const { pause, filtered = 'current', emptyReason: found = 'empty' } = outcome;
      const reason = found === 'empty' && filtered !== 'current' ? filtered : found;
      const isEmpty = outcome.filtered !== undefined && outcome.claims.length === 0;
      const emptyReason = pause === undefined ? reason : pauseReason(pause, calendar);
      return { body, isFramed: framed !== undefined, isEmpty, emptyReason };
    } catch (error) {
      if (isLeased(outcome)) broker.release(outcome.leaseId);
      throw error;
    } finally {
      room?.built();
    }
  }

  #takeBack(outcome: PopOutcome): void {
    const { broker, counters } = this.#edge;
    counters.popUndelivered += 1;
    broker.release(outcome.leaseId);
  }
}

/** About the size of a pop's response. A span may be a small part of its block, so the pop's own limit applies too. */
function responseBytesOf({ claims, messageCount }: PopOutcome): number {
  let bytes = messageCount * MESSAGE_BYTES;
  let bytesMax = POP_BYTES_MAX;
  for (const { spans } of claims) {
    for (const { blockSize } of spans) {
      bytes += blockSize;
      bytesMax = Math.max(bytesMax, blockSize);
    }
  }
  return Math.min(bytes, bytesMax);
}

/** True when the outcome holds a lease that can be given back. */
function isLeased(outcome: PopOutcome): boolean {
  return outcome.claims.length > 0 && !outcome.autoAck;
}
