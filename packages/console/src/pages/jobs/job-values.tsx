// What both the list and the drawer show of a job.

import type { JobState, JobStatus } from '@queen-ts/client';
import type { ReactNode } from 'react';
import { hrefWith } from '../../app/location.ts';
import { formatDuration, formatPercent, plural } from '../../text/format.ts';
import { JsonPreview } from '../../ui/code.tsx';
import { Badge, Id, Meter, RelativeTime, Text } from '../../ui/values.tsx';
import type { Tone } from '../../ui/values.tsx';
import { shareOf } from './progress.ts';

/** The colour of each state. */
export const TONES: Readonly<Record<JobState, Tone>> = {
  waiting: 'neutral',
  running: 'info',
  completed: 'good',
  failed: 'bad',
  cancelled: 'warning',
  purged: 'warning',
  expired: 'warning',
  erased: 'warning',
  removed: 'warning',
};

interface Props {
  readonly job: JobStatus;
}

/** Opens the drawer of a job. It shows both ends of a long id. */
export function JobLink({ id }: { readonly id: string }): ReactNode {
  return (
    <a className="job-link" href={hrefWith({ job: id })} aria-label={id} title={id}>
      <Id>{id.length > 24 ? `${id.slice(0, 12)}…${id.slice(-8)}` : id}</Id>
    </a>
  );
}

/** The state as a badge. */
export function State({ job: { state, leaseExpired, cancelRequested } }: Props): ReactNode {
  if (cancelRequested) return <Badge tone="warning">cancelling</Badge>;
  if (leaseExpired) return <Badge tone="warning">lease expired</Badge>;
  return <Badge tone={TONES[state]}>{state}</Badge>;
}

/** A bar, or the value itself if it has no share. */
export function Progress({ job: { progress, state } }: Props): ReactNode {
  const share = shareOf(progress);
  if (share === undefined) return progress !== undefined && <JsonPreview value={progress} />;
  return (
    <span
      className="job-progress"
      role="progressbar"
      aria-label="Progress"
      aria-valuenow={Math.round(share * 100)}
    >
      <Meter share={share} tone={TONES[state]} />
      {formatPercent(share)}
    </span>
  );
}

/** The one thing that matters most in the job's state. */
export function Summary({ job }: Props): ReactNode {
  const { state, waitingFor, error, result, attempts = 0 } = job;
  if (waitingFor === 'delay')
    return (
      <span className="muted">
        Due <RelativeTime value={job.dueAt} />
      </span>
    );
  if (waitingFor === 'dependencies')
    return <span className="muted">Depends on {plural(job.dependsOn?.length ?? 0, 'job')}</span>;
  if (waitingFor === 'step')
    return (
      <span className="muted">
        Waits for a step
        {job.wakeAt && (
          <>
            , which ends at the latest <RelativeTime value={job.wakeAt} />
          </>
        )}
      </span>
    );
  if (error !== undefined && state !== 'running')
    return (
      <span className={`toned ${state === 'failed' ? 'bad' : 'warning'}`}>
        <Text>{error}</Text>
      </span>
    );
  // A task is in its first attempt between its steps.
  if (state === 'waiting' && attempts > Math.min(job.historyLength ?? 0, 1))
    return <span className="toned warning">Waits for attempt {attempts + 1}</span>;
  return result === undefined ? <Progress job={job} /> : <JsonPreview value={result} />;
}

/** How long the job ran, or had been running at `nowMs`. */
export function durationOf(
  { state, leaseExpired, startedAt, finishedAt }: JobStatus,
  nowMs: number,
): string | undefined {
  const ms =
    (state === 'running' && !leaseExpired ? nowMs : Date.parse(finishedAt ?? '')) -
    Date.parse(startedAt ?? '');
  return Number.isNaN(ms) ? undefined : formatDuration(ms / 1000);
}
