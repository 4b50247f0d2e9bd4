// Retry and cancel, for one job or a selection.

import type { JobState, JobStatus } from '@queen-ts/client';
import { isJobOpen } from '@queen-ts/client/internal';
import type { ReactNode } from 'react';
import { bulkQueen, orMissing } from '../../broker/client.ts';
import { plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';

const KINDS = [
  {
    method: 'retry',
    verb: 'Retry',
    done: 'Retried',
    appliesTo: (state: JobState) => state === 'failed',
    effect: 'A retried job goes to the end of its partition, and runs again.',
    obstacle: 'had no dead letter to replay, or had the key of an open job',
  },
  {
    method: 'cancel',
    verb: 'Cancel',
    done: 'Cancelled',
    appliesTo: isJobOpen,
    effect:
      'A cancelled job does not start, and a running handler is asked to stop. Jobs that depend on it fail.',
    obstacle: 'had already ended',
  },
] as const;

interface Props {
  readonly jobs: readonly JobStatus[];
  /** Given for a selection, whose buttons count their jobs. Gets each job that has been dealt with. */
  readonly onDone?: ((id: string) => void) | undefined;
}

/** A button for each action that applies to one of the jobs. */
export function JobActions({ jobs, onDone }: Props): ReactNode {
  return KINDS.map((kind) => {
    const own = jobs.filter(({ state }) => kind.appliesTo(state));
    const label = `${kind.verb} ${onDone ? plural(own.length, 'job') : 'job'}`;
    return (
      own.length > 0 && (
        <Action key={kind.method} label={label} needs="write" look="small">
          <Confirm
            title={label}
            verb={label}
            isDestructive={kind.method === 'cancel'}
            run={() => run(kind, { jobs: own, onDone })}
          >
            <p>
              {kind.verb} <Subject>{nameOf(own)}</Subject> in{' '}
              <Subject>{[...new Set(own.map(({ queue }) => queue))].join(', ')}</Subject>?
            </p>
            <p>{kind.effect}</p>
          </Confirm>
        </Action>
      )
    );
  });
}

/** Retries go oldest first, which keeps their order. Cancels go newest first, so that no chosen job fails with its dependency. */
async function run(
  { method, done, obstacle }: (typeof KINDS)[number],
  { jobs, onDone }: Props,
): Promise<string> {
  const changed: JobStatus[] = [];
  for (const job of method === 'retry' ? jobs.toReversed() : jobs) {
    if (await orMissing(bulkQueen.job(job.id)[method]())) changed.push(job);
    onDone?.(job.id);
  }
  const rest = `${plural(jobs.length - changed.length, 'job')} ${obstacle}.`;
  if (changed.length === 0) throw new Error(`Nothing was ${done.toLowerCase()}: ${rest}`);
  return `${done} ${nameOf(changed)}.${changed.length < jobs.length ? ` ${rest}` : ''}`;
}

function nameOf(jobs: readonly JobStatus[]): string {
  return jobs.length === 1 ? `the job ${jobs[0]!.id}` : plural(jobs.length, 'job');
}
