// Renders the response to an ack that has receipts. It has the usual results in request order, with the pop-mode
// fields of each delivery appended.

import { formatUuid, readIdWords } from '@queen-ts/base';
import { ID_WORDS } from '../../commands/commands.ts';
import { ACK_ERROR } from '../../commands/outcomes.ts';
import type { AckOutcome } from '../../commands/outcomes.ts';
import { EXIT } from '../../entry/effects.ts';
import { Calendar } from '../../features/clock/calendar.ts';
import { fragment, JsonWriter } from '../../responses/json-writer.ts';
import type { AckEcho } from '../ack/request.ts';
import { failureText, renderCounts, writeIndex, writeVerdict } from '../ack/response.ts';
import { RECEIPT_CODE, receiptCodeName, receiptCodeText } from './receipt-codes.ts';
import { endReasonName, SETTLED_AS } from './receipt-outcomes.ts';
import type { SettleOutcome } from './receipt-outcomes.ts';

const ELEMENT_SIZE_HINT = 400;

const RESULT_NAMES: Readonly<Record<number, string>> = {
  [SETTLED_AS.NONE]: 'none',
  [SETTLED_AS.ACKED]: 'acked',
  [SETTLED_AS.RETRY_SCHEDULED]: 'retry_scheduled',
  [SETTLED_AS.RELEASED]: 'released',
  [SETTLED_AS.DEAD_LETTERED]: 'dead_lettered',
  [SETTLED_AS.DROPPED]: 'dropped',
  [SETTLED_AS.ALREADY_SETTLED]: 'already_settled',
  [SETTLED_AS.ALREADY_RELEASED]: 'already_released',
};

const EXIT_NAMES: Readonly<Record<number, string>> = {
  [EXIT.DEAD_LETTERED]: 'dlq',
  [EXIT.DROPPED]: 'dropped',
  [EXIT.RETENTION]: 'retention',
  [EXIT.SKIPPED]: 'skipped',
};

/** Where an item's result comes from: one of the outcomes, or the receiving node itself. */
export type VerdictPlace =
  | { readonly kind: 'ack'; readonly item: number }
  | { readonly kind: 'settle'; readonly item: number }
  | { readonly kind: 'refused'; readonly code: number };

/** Verdicts of a request, one a position. */
export interface MixedVerdicts {
  readonly places: readonly VerdictPlace[];
  readonly ack: AckOutcome | undefined;
  readonly settle: SettleOutcome | undefined;
}

/** Returns the body of the response. */
export function renderMixedAck(
  verdicts: MixedVerdicts,
  echo: AckEcho,
  calendar = Calendar.UNCORRECTED,
): Uint8Array {
  const { places, ack, settle } = verdicts;
  if (echo.asksForCounts) {
    return renderCounts(places.length, (position) => failureOf(verdicts, echo, position));
  }
  const writer = new JsonWriter(2 + places.length * ELEMENT_SIZE_HINT);
  writer.json('[');
  // The last verdict that was rendered for a plain completion.
  let [plainItem, plainStart, plainEnd] = [-1, 0, 0];
  for (let position = 0; position < places.length; position += 1) {
    const place = places[position]!;
    if (position > 0) writer.json(',');
    writeIndex(writer, echo, position);
    if (place.kind === 'ack') writeVerdict(writer, ack!, { item: place.item, echo, position });
    else if (place.kind === 'refused') writeMembers(writer, refusedVerdict(place.code));
    else if (plainItem >= 0 && isSameCompletion(settle!, plainItem, place.item))
      writer.again(plainStart, plainEnd);
    else {
      const start = writer.size;
      writeMembers(writer, verdictOf(settle!, place.item, calendar));
      if (settle!.results[place.item] === SETTLED_AS.ACKED)
        [plainItem, plainStart, plainEnd] = [place.item, start, writer.size];
    }
  }
  writer.json(']');
  return writer.finish();
}

function writeMembers(writer: JsonWriter, verdict: object): void {
  writer.json(`,${JSON.stringify(verdict).slice(1)}`);
}

/** Whether `item` has the verdict of `acked`, an item that has completed its message. */
function isSameCompletion(outcome: SettleOutcome, acked: number, item: number): boolean {
  const { results, attempts, failures, late } = outcome;
  return (
    results[item] === SETTLED_AS.ACKED &&
    attempts[item] === attempts[acked] &&
    failures[item] === failures[acked] &&
    late[item] === late[acked]
  );
}

/** The error of an item as JSON; undefined when it succeeded. */
function failureOf(
  { places, ack, settle }: MixedVerdicts,
  echo: AckEcho,
  position: number,
): Uint8Array | undefined {
  const place = places[position]!;
  if (place.kind === 'ack') return failureText(ack!.errors[place.item]!, echo, position);
  if (place.kind === 'settle' && isSuccess(settle!, place.item)) return undefined;
  const code = place.kind === 'refused' ? place.code : settle!.codes[place.item]!;
  return fragment(JSON.stringify(receiptCodeText(code)));
}

/** How many items went well, and how many got each code: the value of `Queen-Ack-Summary`. */
export function ackSummary({ places, ack, settle }: MixedVerdicts): string {
  let ok = 0;
  const codes = new Map<string, number>();
  for (const place of places) {
    let code: string | undefined;
    if (place.kind === 'ack') code = codeWithoutReceipt(ack!.errors[place.item]!);
    else if (place.kind === 'refused') code = receiptCodeName(place.code);
    else if (!isSuccess(settle!, place.item)) code = receiptCodeName(settle!.codes[place.item]!);
    if (code === undefined) ok += 1;
    else codes.set(code, (codes.get(code) ?? 0) + 1);
  }
  const counts = [...codes].map(([code, count]) => `${code}=${count}`);
  return [`ok=${ok}`, `failed=${places.length - ok}`, ...counts].join(';');
}

/** Whether a group in pop mode refused an item, by its `ACK_ERROR`, because it has no receipt. */
export function lacksReceipt(error: number): boolean {
  return error === ACK_ERROR.RECEIPT_REQUIRED || error === ACK_ERROR.NO_RECEIPT;
}

/** What an item without a receipt counts as, by its `ACK_ERROR`; undefined when it went well. */
export function codeWithoutReceipt(error: number): string | undefined {
  if (error === ACK_ERROR.NONE) return undefined;
  if (!lacksReceipt(error)) return 'other';
  const isMissing = error === ACK_ERROR.RECEIPT_REQUIRED;
  return receiptCodeName(isMissing ? RECEIPT_CODE.REQUIRED : RECEIPT_CODE.MALFORMED);
}

/** Acking a finished message again succeeds, and so does repeating the request that returned a message. */
function isSuccess({ codes, results }: SettleOutcome, item: number): boolean {
  return codes[item] === RECEIPT_CODE.OK || results[item] !== SETTLED_AS.NONE;
}

function verdictOf(outcome: SettleOutcome, item: number, calendar: Calendar): object {
  const code = outcome.codes[item]!;
  const result = outcome.results[item]!;
  const visibleUs = outcome.visibleUs[item]!;
  const exit = outcome.exits[item]!;
  const isOk = isSuccess(outcome, item);
  const isFiled = result === SETTLED_AS.DEAD_LETTERED;
  const letterId = readIdWords(outcome.deadLetters, item * ID_WORDS);
  return {
    success: isOk,
    error: isOk ? null : receiptCodeText(code),
    leaseReleased: code === RECEIPT_CODE.OK,
    dlq: isFiled,
    noop: result === SETTLED_AS.ALREADY_SETTLED,
    code: receiptCodeName(code),
    outcome: RESULT_NAMES[result],
    deliveryAttempt: outcome.attempts[item],
    failureCount: outcome.failures[item],
    nextVisibleAt: visibleUs === 0 ? null : calendar.formatMs(visibleUs),
    deadLetter: isFiled
      ? { id: formatUuid(letterId), reason: endReasonName(outcome.reasons[item]!) }
      : null,
    ...(exit > 0 && { settledBy: EXIT_NAMES[exit - 1] }),
    ...(outcome.late[item] === 1 && { late: true }),
  };
}

function refusedVerdict(code: number): object {
  return {
    success: false,
    error: receiptCodeText(code),
    leaseReleased: false,
    dlq: false,
    noop: false,
    code: receiptCodeName(code),
    outcome: 'none',
    deliveryAttempt: 0,
    failureCount: 0,
    nextVisibleAt: null,
    deadLetter: null,
  };
}
