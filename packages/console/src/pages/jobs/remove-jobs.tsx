// Removes the records of a queue's finished jobs.

import type { JobListOptions, JobRemovalOptions } from '@queen-ts/client';
import { isJobOpen } from '@queen-ts/client/internal';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { bulkQueen } from '../../broker/client.ts';
import { plural } from '../../text/format.ts';
import { Action, Confirm } from '../../ui/action.tsx';
import { Field } from '../../ui/fields.tsx';

type Filter = Pick<JobListOptions, 'queue' | 'state'>;

/** The button. Its dialog starts from the page's filter, and there is none while that shows open jobs. */
export function RemoveJobs(filter: Filter): ReactNode {
  if (filter.state !== undefined && isJobOpen(filter.state)) return null;
  return (
    <Action label="Remove records" needs="admin" look="danger">
      <RemoveDialog {...filter} />
    </Action>
  );
}

function RemoveDialog(filter: Filter): ReactNode {
  const state = filter.state as JobRemovalOptions['state'];
  const [queue, setQueue] = useState(filter.queue ?? '');
  const [age, setAge] = useState('');
  const run = async (): Promise<string> => {
    const { removed, kept } = await bulkQueen.removeJobs({
      queue,
      state,
      olderThan: age.trim() || 0,
    });
    const rest = kept === 0 ? '' : ` Kept ${plural(kept, 'record')} that other work still needs.`;
    return `Removed ${plural(removed, 'record')}.${rest}`;
  };
  return (
    <Confirm
      title="Remove records"
      verb="Remove records"
      isDestructive
      isDisabled={queue === ''}
      run={run}
    >
      <p>
        This removes the records and results of the {state ?? 'finished'} jobs in all partitions of
        a queue. It cannot be undone. Messages and dead letters stay.
      </p>
      <Field label="Queue" value={queue} onChange={setQueue} required />
      <Field
        label="Older than"
        hint="The time since a job's end, such as 30m or 2d. Empty for all."
        value={age}
        onChange={setAge}
      />
    </Confirm>
  );
}
