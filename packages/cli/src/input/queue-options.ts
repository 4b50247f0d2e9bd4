// Checks queue options before anything is sent, so that a mistake in one changes none.

import type { QueueConfig, QueueOptions } from '@queen-ts/client';
import { PRESET_DEFAULTS, QUEUE_OPTION_ROWS as ROWS } from '@queen-ts/client/internal';
import { CliError } from '../conventions/exit.ts';
import { stringifyJson } from '../conventions/json.ts';

const INT32_MAX = 2 ** 31 - 1;

type Name = keyof QueueOptions;

/** The names of the options. */
export const OPTION_NAMES = Object.keys(ROWS) as Name[];

/** Reads one option. Its value may be text, as on a command line; null restores the default. */
export function readOption(name: string, given: unknown): QueueConfig {
  const known = OPTION_NAMES.find((it) => it === name);
  if (known === undefined) {
    const plain = (text: string): string => text.toLowerCase().replaceAll(/[-_\s]/g, '');
    const near = OPTION_NAMES.filter((it) => plain(it).startsWith(plain(name).slice(0, 5)));
    const choice = (near.length > 0 ? near : OPTION_NAMES).join(', ');
    throw new CliError(`there is no queue option "${name}": use one of ${choice}`);
  }
  if (given === null || given === 'null') return { [name]: null };
  const row = ROWS[known];
  if (row.default === null && row.values !== undefined) {
    if (row.values.some((it) => it === given)) return { [name]: given };
    const choice = row.values.join(', ');
    throw new CliError(`${name} must be ${choice} or null, not ${stringifyJson(given)}`);
  }
  const [value, expected] = convert(given, row.default);
  if (row.section === 'unused' && value !== 0 && value !== row.default)
    throw new CliError(`${name} has no effect: remove it`);
  if (value !== undefined) return { [name]: value };
  throw new CliError(`${name} must be ${expected}, not ${stringifyJson(given)}`);
}

/** Reads an option of a file, in which a text is exact: a queue may be named "null", or begin with a space. */
export function readFileOption(name: string, given: unknown): QueueConfig {
  const isText = typeof given === 'string' && ROWS[name as Name]?.default === '';
  return isText ? { [name]: given } : readOption(name, given);
}

/** The options that turn `before` into `after`. An absent one has its default, and is null in the result. */
export function changedOptions(before: QueueConfig, after: QueueConfig): QueueConfig {
  // Another preset also changes options that a request leaves out, so the request names all that a preset has.
  const isOtherPreset = storedText(before, 'preset') !== storedText(after, 'preset');
  const ofPresets = isOtherPreset ? Object.values(PRESET_DEFAULTS).flatMap(Object.keys) : [];
  const names = [...differingNames(before, after), ...(ofPresets as Name[])];
  return Object.fromEntries(names.map((it) => [it, after[it] ?? null]));
}

/** The preset of a queue, and the options that differ from their defaults under it. */
export function ownOptions(options: QueueConfig): QueueConfig {
  const { preset } = options;
  const names = differingNames({ preset }, options);
  return { ...(preset && { preset }), ...Object.fromEntries(names.map((it) => [it, options[it]])) };
}

/** Options without effect make no difference. */
function differingNames(before: QueueConfig, after: QueueConfig): Name[] {
  return OPTION_NAMES.filter(
    (it) => ROWS[it].section !== 'unused' && storedText(before, it) !== storedText(after, it),
  );
}

/** The options in which `after` differs from `before`, as `name: old -> new`. */
export function describeChanges(before: QueueConfig, after: QueueConfig): string[] {
  return differingNames(before, after).map(
    (name) => `${name}: ${storedText(before, name)} -> ${storedText(after, name)}`,
  );
}

function valueOf(options: QueueConfig, name: Name): unknown {
  const ofPreset: QueueConfig = options.preset ? PRESET_DEFAULTS[options.preset] : {};
  return options[name] ?? ofPreset[name] ?? ROWS[name].default;
}

/** The value that the broker stores for an option, as JSON. */
function storedText(options: QueueConfig, name: Name): string {
  const value = valueOf(options, name);
  const { clamp } = ROWS[name];
  if (clamp === undefined || typeof value !== 'number') return stringifyJson(value);
  return String(Math.min(Math.max(value, clamp[0]), clamp[1]));
}

/** An option's value in a table. One that never has an effect says so, since its default looks like a setting. */
export function shownValue(name: Name, value: unknown): unknown {
  return ROWS[name].section === 'unused' ? `${stringifyJson(value)} (no effect)` : value;
}

/** A sentence for each option that has no effect in `all`, if `given` names it or one that it needs. */
export function ineffectiveOptions(given: QueueConfig, all: QueueConfig): string[] {
  const isSet = (name: Name): boolean => valueOf(all, name) !== ROWS[name].default;
  return OPTION_NAMES.flatMap((name) => {
    const { needs } = ROWS[name];
    if (needs === undefined || !isSet(name) || needs.some(isSet)) return [];
    if (![name, ...needs].some((it) => it in given)) return [];
    const settings = needs.map((it) => {
      const usual = ROWS[it].default;
      return typeof usual === 'boolean' ? `${it}=${!usual}` : it;
    });
    return `${name} has no effect without ${settings.join(' or ')}.`;
  });
}

/** Every option as `name=default` with its meaning, for the help. */
export function optionTerms(): [term: string, text: string][] {
  return OPTION_NAMES.map((name) => [`${name}=${String(ROWS[name].default)}`, ROWS[name].text]);
}

function convert(given: unknown, example: unknown): [value: unknown, expected: string] {
  const text = ['string', 'number', 'boolean'].includes(typeof given)
    ? String(given).trim()
    : undefined;
  if (typeof example === 'string') return [text, 'text'];
  if (typeof example === 'number') return [integerOf(given), 'a whole number, without a unit'];
  if (typeof example === 'boolean') return [flagOf(given), 'true or false'];
  const items = Array.isArray(given) ? given : text?.replace(/^\[(.*)\]$/, '$1').split(',');
  const numbers = items?.filter((item) => item !== '').map(integerOf);
  return [numbers?.includes(undefined) ? undefined : numbers, 'a list of whole numbers'];
}

function integerOf(given: unknown): number | undefined {
  return wholeOf(given, 0, INT32_MAX);
}

/** A whole number within bounds, which may be text. */
export function wholeOf(given: unknown, min: number, max = Infinity): number | undefined {
  const value =
    typeof given === 'string' && /^\s*\d+(\.0)?\s*$/.test(given) ? Number(given) : given;
  const isValid = typeof value === 'number' && Number.isSafeInteger(value);
  return isValid && value >= min && value <= max ? value : undefined;
}

/** A boolean, or a usual word for one. */
export function flagOf(given: unknown): boolean | undefined {
  if (typeof given === 'boolean') return given;
  const text = typeof given === 'string' ? given.trim() : '';
  return /^(true|yes|on)$/i.test(text) || (/^(false|no|off)$/i.test(text) ? false : undefined);
}
