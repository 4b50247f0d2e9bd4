// Removes the records of a queue's finished jobs.

import type { JobListOptions, JobRemovalOptions } from '@queen-ts/client';
import { durationMs, isJobOpen, JOB_STATES } from '@queen-ts/client/internal';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { bulkQueen } from '../../broker/client.ts';
import { plural } from '../../text/format.ts';
import { Action, Confirm } from '../../ui/action.tsx';
import { Field } from '../../ui/fields.tsx';
import { Loaded } from '../../ui/states.tsx';

type Filter = Pick<JobListOptions, 'queue' | 'state' | 'partition' | 'partitionPrefix'>;

/** The button. It applies the page's filter, and is absent while that shows open jobs. */
export function RemoveJobs(filter: Filter): ReactNode {
  if (filter.state !== undefined && isJobOpen(filter.state)) return null;
  const on = {
    Queue: filter.queue,
    Partition: filter.partition?.toString(),
    'Partition starts with': filter.partitionPrefix,
  };
  return (
    <Action label="Remove records" needs="admin" look="danger" on={on}>
      <RemoveDialog {...filter} />
    </Action>
  );
}

function RemoveDialog({ state, ...filter }: Filter): ReactNode {
  const [typedQueue, setTypedQueue] = useState('');
  const [age, setAge] = useState('');
  const queue = filter.queue ?? typedQueue.trim();
  const counted = useQuery({
    queryKey: ['finished-jobs', filter, queue, state],
    async queryFn() {
      const counts = await bulkQueen.countJobs({ ...filter, queue });
      const ends = state ? [state] : JOB_STATES.filter((it) => !isJobOpen(it));
      return { count: ends.reduce((sum, it) => sum + counts[it], 0), atMs: performance.now() };
    },
    enabled: queue !== '',
    staleTime: 'static',
    refetchInterval: false,
    gcTime: 0,
  });
  const run = async (): Promise<string> => {
    // This spares the jobs that have ended since the count. The broker takes whole seconds.
    const sinceMs = Math.floor((performance.now() - counted.data!.atMs) / 1000) * 1000;
    const { removed, kept } = await bulkQueen.removeJobs({
      ...filter,
      queue,
      state: state as JobRemovalOptions['state'],
      olderThan: Math.max(sinceMs, age.trim() ? durationMs('olderThan', age.trim()) : 0),
    });
    const rest = kept === 0 ? '' : ` Kept ${plural(kept, 'record')} that other work still needs.`;
    return `Removed ${plural(removed, 'record')}.${rest}`;
  };
  return (
    <Confirm
      title="Remove records"
      verb="Remove records"
      isDestructive
      isDisabled={!counted.data?.count}
      run={run}
    >
      {filter.queue === undefined && (
        <Field label="Queue" value={typedQueue} onChange={setTypedQueue} required />
      )}
      {queue !== '' && (
        <Loaded query={counted}>
          {({ count }) => (
            <p>
              This removes the records and results of {age.trim() && 'up to '}
              <strong>{plural(count, `${state ?? 'finished'} job`)}</strong>
              {!(filter.partition ?? filter.partitionPrefix) && ' in all partitions'}. It cannot be
              undone. Messages and dead letters stay.
            </p>
          )}
        </Loaded>
      )}
      <Field
        label="Older than"
        hint="The time since a job's end, such as 30m or 2d. Empty for all."
        value={age}
        onChange={setAge}
      />
    </Confirm>
  );
}
