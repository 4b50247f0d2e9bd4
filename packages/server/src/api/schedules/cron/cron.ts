// Evaluates the cron expressions of schedules with croner (ADR 0060). An expression that names hours fires once for
// a local time that daylight saving skips or repeats. One that matches every hour follows real time.

import { shown } from '@queen-ts/protocol';
import { Cron, CronPattern } from 'croner';
import { awsProblem } from './dialects.ts';
import { Zone } from './zone.ts';
import type { NextMatch } from './zone.ts';

/** Without a field for the year, an expression that matches once matches for ever. */
const SYNTAX = { mode: '5-or-6-parts' } as const;

/** croner reads text with a colon as a single date, and with `+` may search for 150 ms without a result. */
const CRON_CHARACTERS = /^[-\w*,/?#@ ]+$/;

/** Abbreviations such as CST and IST have several meanings, and an offset ignores summer time. */
const ZONE_NAME = /^(?:UTC|GMT|[a-z]+(?:\/[-+\w]+)+)$/i;

const LONGEST_MONTHS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** Parsed expressions that are kept. Each takes 80 KB, and 0.2 ms to parse again. */
const EXPRESSIONS_MAX = 128;

/** By lower-case name, so their number is that of the IANA database at most. */
const zones = new Map<string, Zone>();
const expressions = new Map<string, Expression>();

/** One expression in one zone. croner sees only local times, so its own rules for daylight saving never apply. */
class Expression {
  readonly #zone: Zone;
  readonly #isHourly: boolean;
  readonly #nextMatch: NextMatch;
  /** The last search. Schedules that share an expression are due together, and repeat it. */
  #found = { afterMs: 0, nextMs: 0 };

  /** @param pattern the parsed form of `text`, which must match some date. */
  constructor(text: string, pattern: CronPattern, zone: Zone) {
    const cron = new Cron(text, { ...SYNTAX, utcOffset: 0 });
    this.#zone = zone;
    this.#isHourly = pattern.hour.every(Boolean);
    this.#nextMatch = (localMs) => cron.nextRun(new Date(localMs))!.getTime();
  }

  nextMs(afterMs: number): number {
    if (afterMs < this.#found.afterMs || afterMs >= this.#found.nextMs) {
      const nextMs = this.#isHourly
        ? this.#zone.nextShown(afterMs, this.#nextMatch)
        : this.#zone.nextOnce(afterMs, this.#nextMatch);
      this.#found = { afterMs, nextMs };
    }
    return this.#found.nextMs;
  }
}

/** The first match after `afterMs`; undefined if the expression or the zone cannot be read. */
export function nextCronMs(cron: string, timezone: string, afterMs: number): number | undefined {
  const expression = expressionOf(cron, timezone);
  if (typeof expression === 'string') return undefined;
  try {
    return expression.nextMs(afterMs);
  } catch {
    // A fault in croner must fail the schedule, which shows it. Thrown, it would stop one leader after the other.
    return undefined;
  }
}

/** Why a schedule cannot use this expression and zone; undefined if it can. */
export function cronProblem(cron: string, timezone: string): string | undefined {
  const expression = awsProblem(cron) ?? expressionOf(cron, timezone);
  return typeof expression === 'string' ? expression : undefined;
}

function expressionOf(cron: string, timezone: string): Expression | string {
  const key = `${timezone}\0${cron}`;
  const known = expressions.get(key);
  if (known !== undefined) return known;
  const zone = zoneOf(timezone);
  if (zone === undefined) {
    return `timezone ${shown(timezone)} is unknown: send an IANA name such as "Europe/Rome", or "UTC"`;
  }
  const pattern = patternOf(cron);
  if (typeof pattern === 'string') {
    return `cron ${shown(cron)} is invalid: ${pattern}. It must have the fields minute, hour, day of month, month and day of week, with optional seconds in front`;
  }
  if (!hasDay(pattern)) {
    return `cron ${shown(cron)} never matches: none of its months has one of its days`;
  }
  if (expressions.size === EXPRESSIONS_MAX) expressions.clear();
  const expression = new Expression(cron, pattern, zone);
  expressions.set(key, expression);
  return expression;
}

/** The parsed fields, or what is wrong with them. */
function patternOf(cron: string): CronPattern | string {
  if (!CRON_CHARACTERS.test(cron)) return 'it has a character that no field allows';
  const count = cron.split(' ').length;
  if (!cron.startsWith('@') && count !== 5 && count !== 6) return `it has ${count} fields`;
  try {
    return new CronPattern(cron, undefined, SYNTAX);
  } catch (error) {
    return (error as Error).message.replace(/^CronPattern: |\.$/g, '');
  }
}

/** Whether some date matches. croner would find that out by searching up to the year 9999. */
function hasDay(pattern: CronPattern): boolean {
  if (!pattern.starDOW || pattern.lastDayOfMonth || pattern.lastWeekday) return true;
  const dayCount = Math.max(...LONGEST_MONTHS.filter((_, month) => pattern.month[month]));
  return [pattern.day, pattern.nearestWeekdays].some((days) =>
    days.slice(0, dayCount).some(Boolean),
  );
}

function zoneOf(name: string): Zone | undefined {
  if (!ZONE_NAME.test(name)) return undefined;
  const key = name.toLowerCase();
  try {
    if (!zones.has(key)) zones.set(key, new Zone(name));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  return zones.get(key);
}
