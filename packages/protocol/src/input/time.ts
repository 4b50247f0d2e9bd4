// The reader of times for every route. It rewrites the usual spellings to ISO 8601 and never guesses:
// `03/04/2026` and zone abbreviations such as `CST` have several meanings and are not read.

import { parseTimestampUs } from '@queen-ts/base';

/** How error texts ask for a time. */
export const TIME_WORDS = 'an ISO 8601 time like 2027-01-02T03:04:05Z';

const TEXT_LENGTH_MAX = 100;
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

/**
 * Decimal places from the unit of a Unix time to microseconds, by its number of digits: seconds,
 * milliseconds, microseconds, nanoseconds. The lengths between them could be dates (`20260304`).
 */
const EPOCH_SHIFTS: ReadonlyMap<number, number> = new Map([
  [9, 6],
  [10, 6],
  [12, 3],
  [13, 3],
  [16, 0],
  [19, -3],
]);

const EPOCH = /^([1-9]\d*)(?:\.(\d+))?$/;
/** `202603041000` is a date and a time at least as likely as it is milliseconds in 1976. */
const COMPACT_MINUTE = /^20\d{10}$/;
const YEAR_FIRST = /^(\d{4})[-/](\d\d)[-/](\d\d)(?:[T ](.+))?$/i;
const COMPACT = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(.*)$/i;
/** HTTP and e-mail: `Wed, 04 Mar 2026 10:00:00 GMT`. */
const DAY_FIRST = /^(?:[a-z]{3},? )?(\d\d?) ([a-z]{3}) (\d{4})(?: (.+))?$/i;
/** JavaScript: `Wed Mar 04 2026 10:00:00 GMT+0200 (Eastern European Standard Time)`. */
const MONTH_FIRST = /^(?:[a-z]{3} )?([a-z]{3}) (\d\d?),? (\d{4})(?: ([^(]+?)(?: \(.*\))?)?$/i;
/** A space may stand for `+`, which an unescaped query loses. Go appends the zone's name to its offset. */
const CLOCK =
  /^(\d\d:\d\d(?::\d\d(?:[.,]\d{1,9})?)?)(?: ?(?:Z|UTC|GMT))?(?: ?([-+ ])(\d\d(?::?\d\d)?)(?: [a-z]{3,5})?)?$/i;

/** Reads a time as microseconds since the Unix epoch; undefined when it is none. Without a zone it is UTC. */
export function readInstant(sent: string): number | undefined {
  const text = sent.trim();
  if (text.length > TEXT_LENGTH_MAX) return undefined;
  return parseTimestampUs(text) ?? readEpoch(text) ?? parseTimestampUs(toIso(text) ?? '');
}

function readEpoch(text: string): number | undefined {
  const [, whole = '', fraction = ''] = EPOCH.exec(text) ?? [];
  const shift = EPOCH_SHIFTS.get(whole.length);
  if (shift === undefined || COMPACT_MINUTE.test(text)) return undefined;
  const length = whole.length + shift;
  const us = Number((whole + fraction).padEnd(length, '0').slice(0, length));
  return Math.min(us, Number.MAX_SAFE_INTEGER);
}

function toIso(text: string): string | undefined {
  const [, year, month, day, clock] = YEAR_FIRST.exec(text) ?? [];
  if (year !== undefined) return withClock(`${year}-${month}-${day}`, clock);
  const compact = COMPACT.exec(text);
  if (compact !== null) {
    return withClock(compact.slice(1, 4).join('-'), compact.slice(4, 7).join(':') + compact[7]!);
  }
  const named = DAY_FIRST.exec(text.replace(MONTH_FIRST, '$2 $1 $3 $4').trim());
  if (named === null) return undefined;
  const monthNumber = String(MONTHS.indexOf(named[2]!.toLowerCase()) + 1);
  const date = [named[3], monthNumber.padStart(2, '0'), named[1]!.padStart(2, '0')];
  return withClock(date.join('-'), named[4]);
}

function withClock(date: string, clock: string | undefined): string | undefined {
  if (clock === undefined) return date;
  const [, time, sign, offset] = CLOCK.exec(clock) ?? [];
  if (time === undefined) return undefined;
  return `${date}T${time}${offset === undefined ? '' : (sign === '-' ? '-' : '+') + offset}`;
}
