// The status of an ack. An ack without one completes its message, so an item that reports a failure under
// another name (`"Status":"failed"`, `"success":false`) must fail instead of passing for one without.

import { folded, isMisspelling } from '../../input/nearest-name.ts';
import { readBoolean } from '../../input/values.ts';
import { OPEN_ARRAY, OPEN_OBJECT, QUOTE } from '../../json/characters.ts';
import { readScalar } from '../../json/document.ts';
import type { JsonScanner } from '../../json/scanner.ts';
import { textStartAt } from '../../json/strings.ts';
import type { NameSet } from '../../json/strings.ts';

/** A longer name or value is none of the words below, so no more of it is decoded. */
const WORD_LENGTH_MAX = 64;

const COMPLETED_WORD = /^(?:completed?|success|acked|ack|ok|done)?$/i;
const FAILURE_WORD = /^(?:fail(?:ed|ure)?|error|retry|dlq|nack(?:ed)?|reject(?:ed)?)$/i;

/** Folded names of fields that say how processing went. */
const OUTCOME_FIELDS: ReadonlySet<string> = new Set(['state', 'result', 'outcome', 'action']);
const SUCCESS_FIELDS = /^(?:is)?(?:success(?:ful)?|succeeded|ok|ack(?:ed)?|completed?)$/;
const FAILURE_FIELDS = /^(?:is)?(?:fail(?:ed|ure)?|nack|retry|requeue|dlq)$/;

/**
 * Whether a field of the scanned object at `start`, other than those of `known`, says that the message
 * was not completed. Moves the scanner.
 */
export function hintsAtFailure(scanner: JsonScanner, start: number, known: NameSet): boolean {
  const { bytes } = scanner;
  let at = scanner.firstMember(start);
  while (at >= 0) {
    const { nameStart, nameEnd } = scanner;
    const isUnknown = known.match(scanner) < 0;
    const end = scanner.skipValue(at);
    if (isUnknown && bytes[at] !== OPEN_OBJECT && bytes[at] !== OPEN_ARRAY) {
      const name = textStartAt(bytes, nameStart - 1, nameEnd + 1, WORD_LENGTH_MAX);
      const value =
        bytes[at] === QUOTE
          ? textStartAt(bytes, at, end, WORD_LENGTH_MAX)
          : readScalar(bytes, at, end);
      if (saysFailure(name, value)) return true;
    }
    at = scanner.nextMember(end);
  }
  return false;
}

function saysFailure(name: string, value: unknown): boolean {
  if (value === null) return false;
  const flag = readBoolean(value);
  const word = typeof value === 'string' ? value.trim() : undefined;
  const key = folded(name);
  if (isMisspelling(name, 'status') || key === 'ackstatus') {
    return flag !== true && (word === undefined || !COMPLETED_WORD.test(word));
  }
  if (OUTCOME_FIELDS.has(key)) return word !== undefined && FAILURE_WORD.test(word);
  if (SUCCESS_FIELDS.test(key)) return flag === false;
  // A number here is a count: `"retry":1`.
  return FAILURE_FIELDS.test(key) && flag === true && typeof value !== 'number';
}
