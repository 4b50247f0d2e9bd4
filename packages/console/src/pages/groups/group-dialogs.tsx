// The dialogs that change a consumer group: seek, switch mode, delete.

import type { GroupMode, Queen } from '@queen-ts/client';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { navigate } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { formatTime, plural } from '../../text/format.ts';
import { Confirm, Subject } from '../../ui/action.tsx';
import { Choices, Field } from '../../ui/fields.tsx';

const HOUR_MS = 3_600_000;

/** A group on one queue. */
export interface GroupOnQueue {
  readonly group: string;
  readonly queue: string;
}

interface SeekProps extends GroupOnQueue {
  /** Without one, every partition moves. */
  readonly partition?: string;
  /** The messages that a seek to the end would skip. */
  readonly pending: number;
}

/** Moves a group's cursors. */
export function SeekDialog({ group, queue, partition, pending }: SeekProps): ReactNode {
  const [target, setTarget] = useState<'time' | 'start' | 'end'>('time');
  const [time, setTime] = useState(() => formatTime(Date.now() - HOUR_MS).replace(' ', 'T'));
  const run = async (client: Queen): Promise<string> => {
    const timestamp = new Date(target === 'time' ? time : 0);
    const position = target === 'end' ? { toEnd: true as const } : { timestamp };
    const result = await client.admin.seekConsumerGroup(group, queue, { ...position, partition });
    return `Moved ${groupLabel(group)} in ${plural(result.partitionsUpdated, 'partition')}.`;
  };
  return (
    <Confirm title="Seek" verb="Seek" isDestructive run={run}>
      <p>
        This moves <Subject>{groupLabel(group)}</Subject> in{' '}
        {partition === undefined ? (
          'every partition'
        ) : (
          <>
            the partition <Subject>{partition}</Subject>
          </>
        )}{' '}
        of <Subject>{queue}</Subject>, and ends its leases there.
      </p>
      <Choices
        label="Position"
        value={target}
        onChange={setTarget}
        options={{
          time: [
            'To a time',
            'Later messages are delivered, again if need be. Earlier ones are skipped.',
          ],
          start: ['To the start', 'Every retained message is delivered again.'],
          end: [
            'To the end',
            `Skips ${plural(pending, 'pending message')}, and any pushed meanwhile.`,
          ],
        }}
      />
      {target === 'time' && (
        <Field
          label="Time"
          hint="In your time zone."
          type="datetime-local"
          step={1}
          required
          value={time}
          onChange={setTime}
        />
      )}
    </Confirm>
  );
}

/** Switches a group to the other mode. */
export function ModeDialog({
  group,
  queue,
  current,
}: GroupOnQueue & { readonly current: GroupMode }): ReactNode {
  const [inFlight, setInFlight] = useState<'refuse' | 'drain' | 'force'>('drain');
  const mode = current === 'pop' ? 'ordered' : 'pop';
  const run = async (client: Queen): Promise<string> => {
    const { state } = await client.queue(queue).group(group).setMode(mode, { inFlight });
    return state === 'draining'
      ? `${groupLabel(group)} switches to ${mode} mode when its messages in flight are settled.`
      : `${groupLabel(group)} is in ${mode} mode.`;
  };
  return (
    <Confirm
      title={`Switch to ${mode} mode`}
      verb="Switch"
      isDestructive={inFlight === 'force'}
      run={run}
    >
      <p>
        <Subject>{groupLabel(group)}</Subject> on <Subject>{queue}</Subject>{' '}
        {mode === 'pop'
          ? 'will hand the messages of one partition to many workers at once, and no longer in order.'
          : 'will hand each partition to one worker at a time, in order.'}{' '}
        If messages are in flight:
      </p>
      <Choices
        label="Messages in flight"
        value={inFlight}
        onChange={setInFlight}
        options={{
          drain: ['Drain', 'Stop new deliveries, and switch when all are settled.'],
          refuse: ['Refuse', 'Change nothing.'],
          force: ['Force', 'Switch now. Leases end, and their messages are delivered again.'],
        }}
      />
    </Confirm>
  );
}

/** Deletes a group from one queue. */
export function DeleteGroupDialog({ group, queue }: GroupOnQueue): ReactNode {
  const run = async (): Promise<string> => {
    await queen.admin.deleteConsumerGroupForQueue(group, queue);
    navigate(links.groups());
    return `Deleted ${groupLabel(group)} from ${queue}.`;
  };
  return (
    <Confirm title="Delete group" verb="Delete" isDestructive run={run}>
      <p>
        This deletes the positions of <Subject>{groupLabel(group)}</Subject> in every partition of{' '}
        <Subject>{queue}</Subject>. If it pops again, it starts as a new group and may receive every
        retained message. It cannot be undone.
      </p>
    </Confirm>
  );
}

/** Ends all backoffs of a group. */
export function RetryDialog({
  queue,
  group,
}: {
  readonly queue: string;
  readonly group: string;
}): ReactNode {
  const run = async (): Promise<string> => {
    const { retried } = await queen.admin.retryGroup(queue, group);
    return `Ended ${plural(retried, 'backoff')}.`;
  };
  return (
    <Confirm title="Retry all" verb="Retry" run={run}>
      <p>
        Every failed message that waits for <Subject>{groupLabel(group)}</Subject> is delivered now.
        If it fails again, that counts against its retry limit.
      </p>
    </Confirm>
  );
}
