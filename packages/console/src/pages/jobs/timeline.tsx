// The steps and events of a task's job on one time axis. A row opens to its whole result or error.

import type { HistoryItem, JobStatus } from '@queen-ts/client';
import { isJobOpen, timelineBars } from '@queen-ts/client/internal';
import type { TimelineBar } from '@queen-ts/client/internal';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { formatDuration, plural } from '../../text/format.ts';
import { Json, JsonPreview } from '../../ui/code.tsx';
import { Facts } from '../../ui/page.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Badge, RelativeTime, Text, Time } from '../../ui/values.tsx';
import type { Tone } from '../../ui/values.tsx';
import { JobLink } from './job-values.tsx';

const ITEMS_SHOWN = 50;

const TONES: Readonly<Record<HistoryItem['state'], Tone>> = {
  waiting: 'info',
  completed: 'good',
  failed: 'bad',
};

/** A history may be large, so it is read again only when it has grown. */
export function Timeline(props: { readonly job: JobStatus; readonly nowMs: number }): ReactNode {
  const { id, historyLength, state } = props.job;
  const [count, setCount] = useState(ITEMS_SHOWN);
  const query = useQuery({
    queryKey: ['job-history', id, historyLength],
    queryFn: () => queen.job(id).history(),
    placeholderData: keepPreviousData,
    refetchInterval: false,
    gcTime: 0,
  });
  return (
    <>
      <h3>Timeline</h3>
      <Loaded query={query}>
        {(items) => {
          const first = Math.max(0, items.length - count);
          const shown = items.slice(first);
          const bars = timelineBars(shown, isJobOpen(state) ? props.nowMs : undefined);
          return (
            <>
              {first > 0 && (
                <button type="button" className="button small" onClick={() => setCount(count * 4)}>
                  Show earlier steps ({first})
                </button>
              )}
              <ol className="job-timeline" aria-label="Timeline">
                {shown.map((item, i) => (
                  <Item key={first + i} item={item} bar={bars[i]!} />
                ))}
              </ol>
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function Item({ item, bar }: { readonly item: HistoryItem; readonly bar: TimelineBar }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const { name, kind, state, attempts, startedAt, finishedAt, result, error, job } = item;
  const tone = kind === 'cancel' || (error && state === 'waiting') ? 'warning' : TONES[state];
  const { from, to, durationMs } = bar;
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <strong>
            <Text>{name}</Text>
          </strong>
          <Badge tone={tone}>{state === 'completed' ? kind : `${kind}, ${state}`}</Badge>
          <small>{durationMs ? formatDuration(durationMs / 1000) : undefined}</small>
          <span className={`job-bar toned ${tone}`}>
            <span style={{ left: `${from * 100}%`, width: `${(to - from) * 100}%` }} />
          </span>
          <span className="job-outcome">
            <Outcome item={item} />
          </span>
        </summary>
        {isOpen && (
          <div className="stack">
            <Facts
              of={{
                Started: <Time value={startedAt} />,
                Finished: finishedAt && <Time value={finishedAt} />,
                Attempts: attempts,
                Child: job && <JobLink id={job} />,
              }}
            />
            {(error ?? result) !== undefined && <Json value={error ?? result} />}
          </div>
        )}
      </details>
    </li>
  );
}

function Outcome({ item }: { readonly item: HistoryItem }): ReactNode {
  const { kind, state, attempts, dueAt, result, error, event } = item;
  const due = state === 'waiting' && dueAt && (
    <>
      {{ run: 'Next attempt', wait: 'Times out' }[kind as string] ?? 'Ends'}{' '}
      <RelativeTime value={dueAt} />.{' '}
    </>
  );
  return (
    <>
      {state === 'waiting' && event && <Text>{`Waits for the event ${event}. `}</Text>}
      {due}
      {attempts > 1 && `${plural(attempts, 'attempt')}. `}
      {error ? (
        <Text>{`${error.name}: ${error.message}`}</Text>
      ) : (
        result !== undefined && <JsonPreview value={result} />
      )}
    </>
  );
}
