// Replays or purges the dead letters that match a filter: it counts them first, then shows progress.

import type { DeadLetterFilter } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';
import type { ReactNode } from 'react';
import { bulkQueen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { formatCount, plural } from '../../text/format.ts';
import { Confirm, Subject } from '../../ui/action.tsx';
import { Choices } from '../../ui/fields.tsx';
import { Facts } from '../../ui/page.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Text, Time } from '../../ui/values.tsx';

const WORDS = {
  replay: { verb: 'Replay', past: 'Replayed', effect: 'Each moves to the end of its partition.' },
  purge: { verb: 'Purge', past: 'Purged', effect: 'They are deleted for good.' },
} as const;

/** Who receives a replayed message. */
export type Audience = 'failed' | 'all';

interface BulkProps {
  readonly kind: keyof typeof WORDS;
  readonly filter: DeadLetterFilter & { readonly queue: string };
}

/** The dialog. Closing it stops the work after the current step. */
export function BulkDialog({ kind, filter }: BulkProps): ReactNode {
  const { verb, past, effect } = WORDS[kind];
  const [audience, setAudience] = useState<Audience>('failed');
  const [done, setDone] = useState<number>();
  const [stop] = useState(() => new AbortController());
  useEffect(() => () => stop.abort(), [stop]);
  // Counted once: the work starts from `start`, so it never takes more than the person agreed to.
  const counted = useQuery({
    queryKey: ['count', filter],
    queryFn: () => bulkQueen.deadLetters.count(filter),
    staleTime: 'static',
    refetchInterval: false,
    gcTime: 0,
  });
  const count = counted.data?.count ?? 0;
  const run = async (): Promise<string> => {
    // After a failure, a second attempt finds only what the first one left.
    const before = done ?? 0;
    const onProgress = (finished: number): void => setDone(before + finished);
    onProgress(0);
    const steps = { cursor: counted.data!.start, signal: stop.signal };
    const { finished, kept } = await work({ kind, filter, audience, steps, onProgress });
    const share = before + finished < count ? `${formatCount(before + finished)} of ` : '';
    const rest = kept > 0 ? ` ${formatCount(kept)} stayed, because they were replayed before.` : '';
    return `${past} ${share}${plural(count, 'dead letter')} of ${filter.queue}.${rest}`;
  };
  return (
    <Confirm
      title={`${verb} dead letters`}
      verb={count > 0 ? `${verb} ${formatCount(count)}` : verb}
      isDestructive={kind === 'purge'}
      isDisabled={count === 0}
      isStoppable
      run={run}
    >
      <Loaded query={counted}>
        {() => (
          <p>
            <strong>{plural(count, 'dead letter')}</strong> of <Subject>{filter.queue}</Subject>{' '}
            {count === 1 ? 'matches' : 'match'}. {count > 0 && effect}
          </p>
        )}
      </Loaded>
      <FilterFacts filter={filter} />
      {kind === 'replay' && done === undefined && (
        <AudienceChoice value={audience} onChange={setAudience} />
      )}
      {done !== undefined && (
        <label>
          {past} {formatCount(done)} of {formatCount(count)}
          <progress value={done} max={count} />
        </label>
      )}
    </Confirm>
  );
}

/** Only the broker's default refuses a replay to a group that was deleted, which nobody would receive. */
export function audienceOption(audience: Audience): { readonly onlyFailedGroup?: false } {
  return audience === 'all' ? { onlyFailedGroup: false } : {};
}

/** Chooses who receives replayed messages. */
export function AudienceChoice(props: {
  readonly value: Audience;
  readonly onChange: (value: Audience) => void;
}): ReactNode {
  return (
    <Choices
      {...props}
      label="Deliver to"
      options={{
        failed: ['Only to the group that failed', 'Other groups do not see the message again.'],
        all: ['To every group', 'Groups that completed the message receive it a second time.'],
      }}
    />
  );
}

function FilterFacts({ filter }: Pick<BulkProps, 'filter'>): ReactNode {
  const { consumerGroup, partition, error, signature, from, to } = filter;
  const shown = (text: string | undefined): ReactNode => (text ? <Text>{text}</Text> : null);
  return (
    <Facts
      of={{
        Filter:
          !(consumerGroup || partition || error || signature || from || to) &&
          'None: all of this queue',
        Group: shown(consumerGroup && groupLabel(consumerGroup)),
        Partition: shown(partition),
        Error: shown(signature),
        'Error contains': shown(error),
        'Failed from': from && <Time value={String(from)} />,
        'Failed until': to && <Time value={String(to)} />,
      }}
    />
  );
}

async function work(
  job: BulkProps & {
    audience: Audience;
    steps: { cursor: string; signal: AbortSignal };
    onProgress: (finished: number) => void;
  },
): Promise<{ finished: number; kept: number }> {
  const { filter, steps, onProgress } = job;
  if (job.kind === 'purge') {
    const { deleted } = await bulkQueen.deadLetters.purge(filter, {
      ...steps,
      onProgress: (totals) => onProgress(totals.deleted),
    });
    return { finished: deleted, kept: 0 };
  }
  const { moved, duplicates } = await bulkQueen.deadLetters.redrive(filter, {
    ...steps,
    ...audienceOption(job.audience),
    onProgress: (totals) => onProgress(totals.moved),
  });
  return { finished: moved, kept: duplicates };
}
