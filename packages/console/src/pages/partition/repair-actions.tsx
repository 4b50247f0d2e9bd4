// The buttons beside a partition's diagnosis, which act on the message at the group's head.

import type { Explanation, RepairOptions } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { Action, Confirm } from '../../ui/action.tsx';
import { JsonPreview } from '../../ui/code.tsx';
import { Field } from '../../ui/fields.tsx';
import { readRecords } from './records.ts';

const ACTIONS = {
  retry: { label: 'Retry now', effect: 'is delivered again without waiting.', done: 'Retrying' },
  skip: {
    label: 'Skip',
    effect: 'is dropped for this group, without a dead letter.',
    done: 'Skipped',
  },
  dlq: {
    label: 'Dead-letter',
    effect: 'becomes a dead letter, which can be replayed later.',
    done: 'Dead-lettered',
  },
} as const;

interface Props {
  readonly explanation: Explanation;
}

/** The buttons; none while nothing is pending. */
export function RepairActions({ explanation }: Props): ReactNode {
  const { headOffset, failures } = explanation;
  if (headOffset === undefined) return null;
  const actions =
    failures.deliveries > 0 ? (['retry', 'skip', 'dlq'] as const) : (['skip', 'dlq'] as const);
  return (
    <div className="repairs" role="group" aria-label="Repair">
      <span className="muted">The message at offset {headOffset}:</span>
      {actions.map((action) => (
        <Action key={action} label={ACTIONS[action].label} needs="write" look="small">
          <RepairDialog explanation={explanation} action={action} />
        </Action>
      ))}
    </div>
  );
}

/** It keeps the offset that was shown at the click, so it fails if the head has moved since. */
function RepairDialog({ explanation, action }: Props & Pick<RepairOptions, 'action'>): ReactNode {
  const { queue, group, partition, headOffset: offset, inFlight } = explanation;
  const { label, effect, done } = ACTIONS[action];
  const [reason, setReason] = useState('');
  const head = useQuery({
    queryKey: ['head', explanation.partitionId, offset],
    queryFn: () => readRecords({ queue, partition, group, first: offset!, last: offset! }),
    refetchInterval: false,
  }).data?.[0];
  const run = async (): Promise<string> => {
    await queen.admin.repair(queue, group, partition, { action, offset, reason });
    return `${done} offset ${offset}.`;
  };
  return (
    <Confirm title={label} verb={label} isDestructive={action === 'skip'} run={run}>
      <p>
        The message at offset {offset} {effect}
        {inFlight > 0 && ' A worker that holds it loses it, but may still be working on it.'}
      </p>
      {head && <JsonPreview value={head.payload} />}
      {action === 'dlq' && (
        <Field
          label="Reason"
          hint="Optional. Stored in the dead letter."
          value={reason}
          onChange={setReason}
        />
      )}
    </Confirm>
  );
}
