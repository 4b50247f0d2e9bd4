// The one pool from which generators draw names, keys and ids. All features use the same texts, so that a key
// which joins two of them carelessly meets another one.

import {
  DEFAULT_PARTITION,
  DEFAULT_TENANT,
  DELAYED_KEY_PREFIX,
  LOCKS_NAMESPACE,
  partitionIdText,
  QUEUE_MODE_GROUP,
  scheduleTxn,
} from '@queen-ts/protocol';

const SEPARATORS = ['\0', '/', '.', ':', ' ', '#', '@', '\t', '\u001f'];

/** For each separator, texts that are prefixes of each other, and whose pairs are equal once they are joined by it. */
export const TEXT_FAMILIES = SEPARATORS.map((it) => ['a', `a${it}`, `${it}a`, `a${it}a`]);

/** Names and ids that the broker makes itself. */
export const BROKER_TEXTS = [
  DEFAULT_PARTITION,
  DEFAULT_TENANT,
  QUEUE_MODE_GROUP,
  LOCKS_NAMESPACE,
  partitionIdText(1),
  DELAYED_KEY_PREFIX,
  `a\0${DELAYED_KEY_PREFIX}`,
  `${DELAYED_KEY_PREFIX}01a3185c-5025-7000-8000-000000000032`,
  scheduleTxn('a', '2030-01-01T00:01:00.000Z'),
  'a#0',
  '1',
];

const OTHER_TEXTS = [
  'aa',
  'a*',
  'a"\\',
  '%00',
  '__proto__',
  '\u00e9',
  'e\u0301',
  '\uFEFFa',
  'a\uFFFD',
  'a😀',
];

/** Distinct, well-formed and not empty. Neighbours collide most, so a small set should be a slice. */
export const AWKWARD_TEXTS = [
  ...new Set([...TEXT_FAMILIES.flat(), ...BROKER_TEXTS, ...OTHER_TEXTS]),
];

/** Those that are valid as keys of KV, locks, timers and schedules. */
export const AWKWARD_KEYS = AWKWARD_TEXTS.filter((text) => !text.includes('\0'));

/** A different text for every whole number. */
export function awkwardText(position: number, pool: readonly string[] = AWKWARD_TEXTS): string {
  const round = Math.floor(position / pool.length);
  return pool[position % pool.length]! + (round === 0 ? '' : `~${round}`);
}
