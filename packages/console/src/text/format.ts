// Numbers, sizes, durations and times as people read them.

import prettyBytes from 'pretty-bytes';
import prettyMs from 'pretty-ms';

const WHOLE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat('en-US', {
  notation: 'compact',
  maximumSignificantDigits: 3,
});

/** Shown in place of a value that is unknown or does not apply. */
export const NO_VALUE = '–';

/** A whole number with thousands separators. */
export function formatCount(count: number): string {
  return WHOLE.format(count);
}

/** Three significant digits: `12.3K`. */
export function formatCompact(value: number): string {
  return COMPACT.format(Math.abs(value) < 1 ? Number(value.toFixed(2)) : value);
}

/** A rate per second. */
export function formatRate(perSecond: number | null): string {
  return perSecond === null ? NO_VALUE : `${formatCompact(perSecond)}/s`;
}

/** A share between 0 and 1. */
export function formatPercent(share: number): string {
  return `${Math.round(share * 100)}%`;
}

/** A count with its noun, which takes an `s` in the plural. */
export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** A size in binary units. */
export function formatBytes(bytes: number): string {
  return prettyBytes(bytes, { binary: true });
}

/** The two largest units of a duration: `3h 5m`. Negative durations count as 0. */
export function formatDuration(seconds: number): string {
  if (seconds <= 0) return '0s';
  return prettyMs(Math.ceil(seconds * 1000), {
    unitCount: 2,
    hideYear: true,
    secondsDecimalDigits: 0,
  });
}

/** `5m ago` or `in 12s`. Seconds are shown only for the first two minutes, so that tables stay still. */
export function formatRelative(timeMs: number, nowMs: number): string {
  const seconds = Math.round((timeMs - nowMs) / 1000);
  if (seconds === 0) return 'now';
  const distance = Math.abs(seconds);
  const text = formatDuration(distance < 120 ? distance : distance - (distance % 60));
  return seconds > 0 ? `in ${text}` : `${text} ago`;
}

/** `2026-01-31 14:05:09` in the browser's time zone. */
export function formatTime(time: string | number): string {
  const date = new Date(time);
  if (Number.isNaN(date.getTime())) return NO_VALUE;
  const local = new Date(date.getTime() - date.getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 19).replace('T', ' ');
}

/** Rewrites the UTC times in a sentence of the broker as {@link formatTime} shows them. */
export function withLocalTimes(sentence: string): string {
  return sentence.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => formatTime(time));
}

/** Escapes the characters that are invisible or that reorder the text around them. */
export function withVisibleControls(text: string): string {
  return text.replaceAll(
    /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}\u200b\ufeff]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** A JavaScript string literal, for code that a person copies. */
export function literal(text: string): string {
  const escaped = JSON.stringify(text).slice(1, -1).replaceAll('\\"', '"').replaceAll("'", "\\'");
  return `'${withVisibleControls(escaped)}'`;
}
