// Retry and cancel, for one job or a selection.

import type { JobStatus } from '@queen-ts/client';
import { isJobOpen } from '@queen-ts/client/internal';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { bulkQueen, orMissing } from '../../broker/client.ts';
import { plural } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Choices } from '../../ui/fields.tsx';

const KINDS = [
  {
    method: 'retry',
    verb: 'Retry',
    done: 'Retried',
    appliesTo: ({ state, compensated, waitingFor }: JobStatus) =>
      (state === 'failed' && !compensated) || waitingFor === 'blocked',
    effect:
      'A retried job goes to the end of its partition, and runs again. A task goes on at the failed step.',
    obstacle: 'had no dead letter to replay, a failed dependency, or the key of an open job',
  },
  {
    method: 'cancel',
    verb: 'Cancel',
    done: 'Cancelled',
    appliesTo: ({ state }: JobStatus) => isJobOpen(state),
    effect:
      'A cancelled job does not start, and a running handler is asked to stop. Its children are cancelled, and jobs that depend on it fail. A task may first compensate, unless it is already cancelling.',
    obstacle: 'had already ended',
  },
] as const;

type Kind = (typeof KINDS)[number];

const REACHES = {
  dependents: ['With dependents', 'Dependent jobs that failed with it run again too.'],
  alone: ['Alone', 'The jobs that failed with it stay failed.'],
} as const;

interface Props {
  readonly jobs: readonly JobStatus[];
  /** Given for a selection, whose buttons count their jobs. Gets each job that has been dealt with. */
  readonly onDone?: ((id: string) => void) | undefined;
}

/** A button for each action that applies to one of the jobs. */
export function JobActions({ jobs, onDone }: Props): ReactNode {
  return KINDS.map((kind) => {
    const own = jobs.filter(kind.appliesTo);
    const label = `${kind.verb} ${onDone ? plural(own.length, 'job') : 'job'}`;
    return (
      own.length > 0 && (
        <Action
          key={kind.method}
          label={label}
          needs="write"
          look="small"
          on={{ Partitions: partitionsOf(own) }}
        >
          <Question kind={kind} label={label} jobs={own} onDone={onDone} />
        </Action>
      )
    );
  });
}

function Question(props: Props & { readonly kind: Kind; readonly label: string }): ReactNode {
  const { kind, label, jobs } = props;
  const [reach, setReach] = useState<keyof typeof REACHES>('dependents');
  const hasChoice = kind.method === 'retry' && jobs.some(({ hasDependents }) => hasDependents);
  return (
    <Confirm
      title={label}
      verb={label}
      isDestructive={kind.method === 'cancel'}
      run={() => run(kind, props, hasChoice && reach === 'dependents')}
    >
      <p>
        {kind.verb} <Subject>{nameOf(jobs)}</Subject> in{' '}
        <Subject>{[...new Set(jobs.map(({ queue }) => queue))].join(', ')}</Subject>?
      </p>
      <p>{kind.effect}</p>
      {hasChoice && <Choices label="Retry" value={reach} onChange={setReach} options={REACHES} />}
    </Confirm>
  );
}

/** A job that has failed with others may have been opened by the retry of an earlier one. */
async function retry(job: JobStatus, dependents: boolean): Promise<boolean> {
  const handle = bulkQueen.job(job.id);
  if (await handle.retry({ dependents })) return true;
  return (job.failedWith ?? job.parent) !== undefined && (await handle.status()).state !== 'failed';
}

/** Retries go oldest first, which keeps their order. Cancels go newest first, so that no chosen job fails with its dependency. */
async function run(
  { method, done, obstacle }: Kind,
  { jobs, onDone }: Props,
  dependents: boolean,
): Promise<string> {
  const changed: JobStatus[] = [];
  for (const job of method === 'retry' ? jobs.toReversed() : jobs) {
    const cancel = (): Promise<boolean> =>
      bulkQueen.job(job.id).cancel({ force: job.cancelRequested });
    const change = method === 'retry' ? retry(job, dependents) : cancel();
    if (await orMissing(change)) changed.push(job);
    onDone?.(job.id);
  }
  const rest = `${plural(jobs.length - changed.length, 'job')} ${obstacle}.`;
  if (changed.length === 0) throw new Error(`Nothing was ${done.toLowerCase()}: ${rest}`);
  return `${done} ${nameOf(changed)}.${changed.length < jobs.length ? ` ${rest}` : ''}`;
}

function nameOf(jobs: readonly JobStatus[]): string {
  return jobs.length === 1 ? `the job ${jobs[0]!.id}` : plural(jobs.length, 'job');
}

function partitionsOf(jobs: readonly JobStatus[]): string {
  return [...new Set(jobs.flatMap(({ partition }) => partition ?? []))].join(', ');
}
