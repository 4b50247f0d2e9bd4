// Pauses of queues and groups: the notice that says who paused, and the actions that pause and resume.

import type {
  Explanation,
  FlowControl,
  FlowControlList,
  PauseOptions,
  Queen,
} from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Choices, Field } from '../../ui/fields.tsx';
import { Notice } from '../../ui/states.tsx';
import { Badge, RelativeTime, Text, Time } from '../../ui/values.tsx';

const MINUTE_MS = 60_000;

/** A queue, or with `group` one group in it. */
interface Place {
  readonly queue: string;
  readonly group?: string | undefined;
}

/** The pauses and limits of one queue or of all. */
function useFlowControls(queue?: string): readonly FlowControl[] {
  return useFlowControlList(queue)?.items ?? [];
}

/** The same, with the paused partitions. */
export function useFlowControlList(queue?: string): FlowControlList | undefined {
  const list = (): Promise<FlowControlList> => queen.admin.listFlowControls({ queue });
  return useQuery({ queryKey: ['flow-control', queue], queryFn: list }).data;
}

/** The rows whose pause holds a place back: that of its queue, and its own. */
function pausesOf(rows: readonly FlowControl[], { queue, group }: Place): FlowControl[] {
  return rows.filter((it) => it.pause && it.queue === queue && (it.group ?? group) === group);
}

/** Whether a pause holds a queue or group back. All rows of a list share one request. */
export function usePaused(queue: string, group: string | undefined): boolean {
  return pausesOf(useFlowControls(), { queue, group }).length > 0;
}

/** A badge to put after the name of a queue or group that a pause holds back. */
export function PausedMark({ queue, group }: Place): ReactNode {
  if (!usePaused(queue, group)) return null;
  return (
    <>
      {' '}
      <Badge tone="warning">Paused</Badge>
    </>
  );
}

/** A notice for each pause that holds a place back. */
export function PauseNotices(place: Place): ReactNode {
  return pausesOf(useFlowControls(place.queue), place).map(({ pause }) => {
    const { scope, by, at, until, reason } = pause!;
    return (
      <Notice key={scope} tone="warning" title={`The ${scope} is paused`}>
        Paused{' '}
        {by && (
          <>
            by <Subject>{by}</Subject>{' '}
          </>
        )}
        at <Time value={at} />.{' '}
        {until === null ? (
          'Nothing is delivered until it is resumed.'
        ) : (
          <>
            It resumes <RelativeTime value={until} />.
          </>
        )}{' '}
        {reason && <Text>{`Reason: ${reason}`}</Text>}
      </Notice>
    );
  });
}

/** The button that pauses a place, or resumes it. */
export function PauseAction({ queue, group }: Place): ReactNode {
  const isPaused = useFlowControls(queue).some((it) => it.pause && it.group === (group ?? null));
  return isPaused ? (
    <Action label="Resume" needs="write">
      <ResumeDialog queue={queue} group={group} />
    </Action>
  ) : (
    <Action label="Pause" needs="write">
      <PauseDialog queue={queue} group={group} />
    </Action>
  );
}

/** The same for one partition of a group. */
export function PartitionPauseAction({
  explanation,
}: {
  readonly explanation: Explanation;
}): ReactNode {
  const { queue, group, partition, pause } = explanation;
  return pause?.partitionOnly ? (
    <Action label="Resume" needs="write">
      <ResumeDialog queue={queue} group={group} partition={partition} />
    </Action>
  ) : (
    <Action label="Pause" needs="write">
      <PauseDialog queue={queue} group={group} partition={partition} />
    </Action>
  );
}

type Target = Place & { readonly partition?: string };

function scopeOf({ group, partition }: Omit<Target, 'queue'>): string {
  if (partition) return 'partition';
  return group ? 'group' : 'queue';
}

function PauseDialog(target: Target): ReactNode {
  const { queue, group, partition } = target;
  const pause = (options: PauseOptions, { admin }: Queen): Promise<unknown> =>
    group
      ? partition
        ? admin.pausePartition(queue, group, partition, options)
        : admin.pauseGroup(queue, group, options)
      : admin.pauseQueue(queue, options);
  return (
    <PauseForm
      scope={scopeOf(target)}
      name={partition ?? (group ? groupLabel(group) : queue)}
      pause={pause}
    >
      {group ? <Subject>{groupLabel(group)}</Subject> : 'Every group'} stops getting messages from{' '}
      <Subject>{partition ?? queue}</Subject>.
    </PauseForm>
  );
}

/** The dialog of any pause. `children` is a sentence that says what stops. */
export function PauseForm(props: {
  readonly scope: string;
  readonly name: string;
  readonly pause: (options: PauseOptions, client: Queen) => Promise<unknown>;
  readonly children: ReactNode;
}): ReactNode {
  const [end, setEnd] = useState<'resumed' | 'timed'>('resumed');
  const [minutes, setMinutes] = useState('15');
  const [reason, setReason] = useState('');
  const run = async (client: Queen): Promise<string> => {
    const durationMs = end === 'timed' ? Math.round(Number(minutes) * MINUTE_MS) : undefined;
    await props.pause({ durationMs, reason, by: 'console' }, client);
    return `Paused ${props.name}.`;
  };
  return (
    <Confirm title={`Pause ${props.scope}`} verb="Pause" run={run}>
      <p>{props.children} Pushes go on, and workers finish what they hold.</p>
      <Choices
        label="End of the pause"
        value={end}
        onChange={setEnd}
        options={{
          resumed: ['Until resumed', 'Someone must resume it.'],
          timed: ['For a time', 'It resumes by itself.'],
        }}
      />
      {end === 'timed' && (
        <Field
          label="Minutes"
          type="number"
          step="any"
          required
          value={minutes}
          onChange={setMinutes}
        />
      )}
      <Field
        label="Reason"
        hint="Optional. Shown with the pause."
        value={reason}
        onChange={setReason}
      />
    </Confirm>
  );
}

function ResumeDialog(target: Target): ReactNode {
  const { queue, group, partition } = target;
  const name = partition ?? (group ? groupLabel(group) : queue);
  const run = async (): Promise<string> => {
    const { pause } = await (group
      ? partition
        ? queen.admin.resumePartition(queue, group, partition)
        : queen.admin.resumeGroup(queue, group)
      : queen.admin.resumeQueue(queue));
    return `Resumed ${name}.${pause ? ' Its queue is still paused.' : ''}`;
  };
  return (
    <Confirm title={`Resume ${scopeOf(target)}`} verb="Resume" run={run}>
      <p>
        This ends the pause of <Subject>{name}</Subject>. Waiting workers get messages at once.
      </p>
    </Confirm>
  );
}
