// Raises warnings about the input of a request: the `Queen-Warning` header, a counter and a log line, or
// a 400 in strict mode. A request without a warning allocates nothing here.

import { BrokerError, readBoolean } from '@queen-ts/protocol';
import type { Findings, Warning } from '@queen-ts/protocol';
import type { EdgeCounters } from '../../monitoring/edge-counters.ts';
import { requestHeader, socketSides } from '../exchange.ts';
import type { Exchange } from '../exchange.ts';
import type { WarningLog } from './warning-log.ts';

/** The response header. */
export const WARNING_HEADER = 'Queen-Warning';

/** Most warnings in the header. With their bounded length it stays below 2 KiB, which proxies accept. */
const SHOWN_MAX = 5;
const MESSAGE_LENGTH_MAX = 300;

/** What the requests of one route share. */
export interface RouteInput {
  readonly counters: EdgeCounters;
  readonly log: WarningLog;
  /** The node treats every request as strict. */
  readonly isStrict: boolean;
  /** A smaller body is reviewed only on demand. */
  readonly reviewsFirstFromBytes: number;
  /** Returns the warnings about a body, or throws its refusal. */
  reviewBody(exchange: Exchange, body: Uint8Array): readonly Warning[];
}

const INPUT = Symbol('route input');
const MESSAGES = Symbol('warnings');
const IS_REVIEWED = Symbol('reviewed');

type Checked = Exchange & { [INPUT]?: RouteInput; [MESSAGES]?: string[]; [IS_REVIEWED]?: true };

/** Tells the functions below which route serves `exchange`. Without it they do nothing. */
export function attachInput(exchange: Checked, input: RouteInput): void {
  exchange[INPUT] = input;
}

/** False in routes that a caller of `routedApp` brings: their bodies need not be JSON. */
export function hasInput(exchange: Checked): boolean {
  return exchange[INPUT] !== undefined;
}

/** Raises a warning. Throws `bad_request` in strict mode, so call it before anything is changed. */
export function warn(exchange: Checked, warning: Warning): void {
  const input = exchange[INPUT];
  if (input === undefined) return;
  const messages = (exchange[MESSAGES] ??= []);
  const message = warning.message.slice(0, MESSAGE_LENGTH_MAX);
  if (messages.length <= SHOWN_MAX && !messages.includes(message)) {
    messages.push(message);
    input.counters.countWarning(warning.kind);
    input.log.write(warning);
    socketSides(exchange)?.outgoing.setHeader(WARNING_HEADER, warningHeader(exchange)!);
  }
  // A queue with an oddly spelled name must stay reachable, and valid options usable.
  const isAdvice = ['name_spelling', 'option_conflict', 'encryption_off'].includes(warning.kind);
  if (!isAdvice && (input.isStrict || asksForStrict(exchange))) {
    throw new BrokerError('bad_request', `refused in strict mode: ${message}`);
  }
}

/** Raises what a parser has found, reviews `body` if it asked for that, and clears `findings` for reuse. */
export function reportFindings(exchange: Checked, findings: Findings, body?: Uint8Array): void {
  const { needsReview, warnings } = findings;
  findings.clear();
  if (needsReview && body !== undefined && exchange[IS_REVIEWED] !== true) review(exchange, body);
  if (warnings !== undefined) for (const warning of warnings) warn(exchange, warning);
}

/** Reviews a body that was just read, unless its route does that on demand. */
export function checkBody(exchange: Checked, body: Uint8Array): void {
  if (body.length < (exchange[INPUT]?.reviewsFirstFromBytes ?? Infinity)) return;
  review(exchange, body);
  exchange[IS_REVIEWED] = true;
}

/** The value of the header; undefined when there is no warning. */
export function warningHeader(exchange: Checked): string | undefined {
  return exchange[MESSAGES]?.map((text, i) => (i < SHOWN_MAX ? text : 'and more')).join('; ');
}

function review(exchange: Checked, body: Uint8Array): void {
  for (const warning of exchange[INPUT]?.reviewBody(exchange, body) ?? []) warn(exchange, warning);
}

/** A value that is not a boolean counts as true: its sender did not mean to turn checks off. */
function asksForStrict(exchange: Exchange): boolean {
  const value = requestHeader(exchange, 'queen-strict') ?? '';
  return value !== '' && readBoolean(value) !== false;
}
