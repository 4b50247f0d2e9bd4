// Creates a schedule.

import { useState } from 'react';
import type { ReactNode } from 'react';
import { orMissing, queen } from '../../broker/client.ts';
import { parseTyped } from '../../text/exact-json.ts';
import { Action, Confirm } from '../../ui/action.tsx';
import { Field } from '../../ui/fields.tsx';

/** The button. */
export function ScheduleAction(): ReactNode {
  return (
    <Action label="New schedule" needs="write" look="primary">
      <ScheduleDialog />
    </Action>
  );
}

function ScheduleDialog(): ReactNode {
  const [form, setForm] = useState({
    name: '',
    queue: '',
    partition: '',
    when: '',
    timezone: '',
    payload: '{}',
  });
  const field = (key: keyof typeof form): { value: string; onChange: (value: string) => void } => ({
    value: form[key],
    onChange: (value) => setForm({ ...form, [key]: value }),
  });
  const when = form.when.trim();
  const isCron = when.startsWith('@') || when.split(/\s+/).length > 3;
  const run = async (): Promise<string> => {
    const [name, queue] = [form.name.trim(), form.queue.trim()];
    const message = {
      queue,
      partition: form.partition.trim() || undefined,
      payload: parseTyped('payload', form.payload),
    };
    if ((await orMissing(queen.schedules.get(name))) !== null)
      throw new Error('Nothing was changed: a schedule has this name already.');
    const timing = isCron
      ? { cron: when, timezone: form.timezone.trim() || undefined }
      : { every: when };
    await queen.schedules.put(name, { ...message, ...timing });
    return `Created the schedule ${name}.`;
  };
  return (
    <Confirm title="New schedule" verb="Create" run={run}>
      <Field label="Name" required {...field('name')} />
      <Field label="Queue" required {...field('queue')} />
      <Field label="Partition" placeholder="The name of the schedule" {...field('partition')} />
      <Field
        label="When"
        hint="A cron expression such as 0 9 * * MON-FRI, or an interval such as 15m."
        required
        {...field('when')}
      />
      {isCron && <Field label="Time zone" placeholder="UTC" {...field('timezone')} />}
      <Field label="Payload" hint="Any JSON value." rows={4} required {...field('payload')} />
    </Confirm>
  );
}
