// Single values: users' text, counts, times, badges and meters.

import { useEffect, useState } from 'react';
import type { ReactNode } from 'react';
import {
  formatCount,
  formatDuration,
  formatRelative,
  formatTime,
  NO_VALUE,
  withVisibleControls,
} from '../text/format.ts';

/** The meaning of a colour. */
export type Tone = 'good' | 'warning' | 'bad' | 'info' | 'neutral';

/** The lag from which a group counts as behind. */
export const LAG_WARNING_SECONDS = 60;

/** Text that a user chose: a name, an id or an error. It cannot affect the text around it. */
export function Text({ children }: { readonly children: string }): ReactNode {
  return <bdi>{withVisibleControls(children)}</bdi>;
}

/** The placeholder for a missing value. */
export function None(): ReactNode {
  return <span className="muted">{NO_VALUE}</span>;
}

/** A count. Zero is dimmed; `tone` colours any other. */
export function Count({
  value,
  tone,
}: {
  readonly value: number | null;
  readonly tone?: Tone;
}): ReactNode {
  if (value === null) return <None />;
  const className = value === 0 ? 'muted' : tone && `toned ${tone}`;
  return <span className={className}>{formatCount(value)}</span>;
}

/** The age of the oldest unprocessed message. */
export function Lag({ seconds }: { readonly seconds: number | null }): ReactNode {
  if (seconds === null || seconds <= 0) return <None />;
  const className = seconds >= LAG_WARNING_SECONDS ? 'toned warning' : undefined;
  return <span className={className}>{formatDuration(seconds)}</span>;
}

/** A time in the browser's time zone, with the broker's exact value as its tooltip. */
export function Time({ value }: { readonly value: string | null | undefined }): ReactNode {
  if (value === null || value === undefined) return <None />;
  return (
    <time dateTime={value} title={value}>
      {formatTime(value)}
    </time>
  );
}

/** A time relative to now, which keeps counting. */
export function RelativeTime({ value }: { readonly value: string | null | undefined }): ReactNode {
  const [nowMs, setNowMs] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  if (value === null || value === undefined) return <None />;
  return (
    <time dateTime={value} title={formatTime(value)}>
      {formatRelative(Date.parse(value), nowMs)}
    </time>
  );
}

/** A short state. */
export function Badge(props: { readonly tone: Tone; readonly children: ReactNode }): ReactNode {
  return <span className={`badge ${props.tone}`}>{props.children}</span>;
}

/** A bar for a share between 0 and 1. The figure itself belongs beside it. */
export function Meter({ share, tone }: { readonly share: number; readonly tone: Tone }): ReactNode {
  return (
    <span className={`meter ${tone}`} aria-hidden="true">
      <span style={{ width: `${Math.min(Math.max(share, 0), 1) * 100}%` }} />
    </span>
  );
}

/** A link whose text a user chose. */
export function NameLink(props: { readonly href: string; readonly children: string }): ReactNode {
  return (
    <a href={props.href}>
      <Text>{props.children}</Text>
    </a>
  );
}

/** An id or a key that a user chose, in a fixed-width font. */
export function Id({ children }: { readonly children: string }): ReactNode {
  return (
    <code>
      <Text>{children}</Text>
    </code>
  );
}
