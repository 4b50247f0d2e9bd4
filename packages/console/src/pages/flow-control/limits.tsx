// The limits of a group: the card that shows them, and the dialog that changes them.

import type { FlowControl, PoolOverride, RateLimit, Queen } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { formatCount } from '../../text/format.ts';
import { Action, Confirm } from '../../ui/action.tsx';
import { Field } from '../../ui/fields.tsx';
import { Card, Facts } from '../../ui/page.tsx';
import { Loaded } from '../../ui/states.tsx';
import type { GroupOnQueue } from '../groups/group-dialogs.tsx';

const UNLIMITED = 'No limit';

/** A rate as it is typed. An empty `count` means no limit. */
type RateDraft = Readonly<Record<'count' | 'seconds' | 'burst', string>>;

/** The card. */
export function Limits({ group, queue }: GroupOnQueue): ReactNode {
  const limits = useQuery({
    queryKey: ['limits', queue, group],
    queryFn: () => queen.admin.getLimits(queue, group),
  });
  const tools = limits.data && (
    <Action label="Change limits" needs="write">
      <LimitsDialog group={group} queue={queue} current={limits.data} />
    </Action>
  );
  return (
    <Card title="Limits" tools={tools}>
      <Loaded query={limits}>
        {({ rate, partitionRate, maxInFlight, inFlight, warning }) => (
          <div className="card-body">
            <Facts
              of={{
                ...(warning !== undefined && { Warning: warning }),
                Rate: rateText(rate),
                'Rate of each partition': rateText(partitionRate),
                'In flight':
                  maxInFlight === null
                    ? UNLIMITED
                    : `${formatCount(inFlight)} of at most ${formatCount(maxInFlight)}`,
              }}
            />
          </div>
        )}
      </Loaded>
    </Card>
  );
}

/** A rate in words. */
export function rateText(rate: FlowControl['rate']): string {
  if (rate === null) return UNLIMITED;
  return `${formatCount(rate.count)} in ${rate.perMs / 1000} s, at most ${formatCount(rate.burst)} at once`;
}

function LimitsDialog({
  group,
  queue,
  current,
}: GroupOnQueue & { readonly current: FlowControl }): ReactNode {
  const [rate, setRate] = useState(draftOf(current.rate));
  const [partitionRate, setPartitionRate] = useState(draftOf(current.partitionRate));
  const [maxInFlight, setMaxInFlight] = useState(String(current.maxInFlight ?? ''));
  const run = async (client: Queen): Promise<string> => {
    await client.admin.setLimits(queue, group, {
      rate: rateOf(rate),
      partitionRate: rateOf(partitionRate),
      maxInFlight: numberOf(maxInFlight),
    });
    return `Saved the limits of ${groupLabel(group)}.`;
  };
  return (
    <Confirm title="Change limits" verb="Save" run={run}>
      <p>They hold for all workers together. An empty field means no limit.</p>
      <RateFields label="Deliveries" draft={rate} onChange={setRate} />
      <RateFields label="From each partition" draft={partitionRate} onChange={setPartitionRate} />
      <Field
        label="Messages in flight"
        type="number"
        value={maxInFlight}
        onChange={setMaxInFlight}
      />
    </Confirm>
  );
}

/** The three fields of a rate. */
export function RateFields(props: {
  readonly label: string;
  readonly draft: RateDraft;
  readonly onChange: (draft: RateDraft) => void;
}): ReactNode {
  const { label, draft, onChange } = props;
  const bound = (name: keyof RateDraft) => ({
    type: 'number',
    value: draft[name],
    onChange: (value: string) => onChange({ ...draft, [name]: value }),
  });
  return (
    <div className="field-row" role="group" aria-label={label}>
      <Field label={label} {...bound('count')} />
      <Field label="In seconds" step="any" required={draft.count !== ''} {...bound('seconds')} />
      <Field label="At once" placeholder={draft.count} {...bound('burst')} />
    </div>
  );
}

/** A rate as its fields show it. */
export function draftOf(rate: Required<PoolOverride>['rate']): RateDraft {
  if (!rate) return { count: '', seconds: '', burst: '' };
  const { count, perMs } = rate;
  const burst = rate.burst ?? count;
  return {
    count: `${count}`,
    seconds: `${perMs / 1000}`,
    burst: burst === count ? '' : `${burst}`,
  };
}

/** The rate that was typed. */
export function rateOf({ count, seconds, burst }: RateDraft): RateLimit | undefined {
  if (count === '') return undefined;
  return {
    count: Number(count),
    perMs: Math.round(Number(seconds) * 1000),
    burst: numberOf(burst),
  };
}

/** Undefined for an empty field. */
export function numberOf(text: string): number | undefined {
  return text === '' ? undefined : Number(text);
}
