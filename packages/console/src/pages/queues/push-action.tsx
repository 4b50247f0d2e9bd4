// Pushes a test message, or sends it as a request and shows the reply.

import { useState } from 'react';
import type { ReactNode } from 'react';
import { useAccess } from '../../app/access.ts';
import { queen } from '../../broker/client.ts';
import { parseTyped, stringifyExact } from '../../text/exact-json.ts';
import { formatTime } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Choices, Field } from '../../ui/fields.tsx';

const DEFAULT_PARTITION = 'Default';
const REPLY_LENGTH_MAX = 500;

const KINDS = {
  message: ['Only push it', 'Consumers get it when it is their turn.'],
  request: ['Wait for a reply', 'For 10 seconds. It needs a worker that calls respond().'],
} as const;

/** The fields as they were typed. */
type Draft = Readonly<
  Record<'queue' | 'partition' | 'transactionId' | 'headers' | 'payload' | 'delay', string>
>;

interface Target {
  /** Without one, the dialog asks for it. */
  readonly queue?: string | undefined;
  readonly partition?: string | undefined;
  readonly isEphemeral?: boolean;
}

/** The button. */
export function PushAction(target: Target): ReactNode {
  return (
    <Action label="Push message" needs="push" look="primary" icon="plus">
      <PushDialog {...target} />
    </Action>
  );
}

function PushDialog(target: Target): ReactNode {
  const [queue, setQueue] = useState(target.queue ?? '');
  const [partition, setPartition] = useState(target.partition ?? '');
  const [transactionId, setTransactionId] = useState('');
  const [headers, setHeaders] = useState('');
  const [payload, setPayload] = useState('{\n  "test": true\n}');
  const [delay, setDelay] = useState('');
  const [kind, setKind] = useState<keyof typeof KINDS>('message');
  const mayRequest = useAccess().can('write') && !target.isEphemeral;
  const draft = { queue, partition, transactionId, headers, payload, delay };
  const run = (): Promise<string> =>
    submit(trimmed(draft, target), target.isEphemeral ? 'ephemeral' : kind);
  return (
    <Confirm
      title={target.isEphemeral ? 'Push an ephemeral message' : 'Push a message'}
      verb="Push"
      run={run}
    >
      {target.queue === undefined ? (
        <Field
          label="Queue"
          required
          hint="It is created if it does not exist."
          value={queue}
          onChange={setQueue}
        />
      ) : (
        <p>
          Consumers of <Subject>{queue}</Subject> receive it like any other message.
        </p>
      )}
      <Field
        label="Partition"
        placeholder={DEFAULT_PARTITION}
        value={partition}
        onChange={setPartition}
      />
      <Field
        label="Payload"
        hint="Any JSON value."
        rows={7}
        required
        value={payload}
        onChange={setPayload}
      />
      {!target.isEphemeral && <HeadersField value={headers} onChange={setHeaders} />}
      {mayRequest && <Choices label="Reply" value={kind} onChange={setKind} options={KINDS} />}
      {!target.isEphemeral && kind === 'message' && (
        <>
          <Field
            label="Transaction id"
            placeholder="Generated"
            value={transactionId}
            onChange={setTransactionId}
          />
          <Field
            label="Delay"
            placeholder="None"
            hint="A duration such as 90s or 1h30m."
            value={delay}
            onChange={setDelay}
          />
        </>
      )}
    </Confirm>
  );
}

/** Names that were typed lose their outer spaces. Those of the page stay as they are. */
function trimmed(draft: Draft, target: Target): Draft {
  const { queue, partition, transactionId } = draft;
  return {
    ...draft,
    queue: target.queue ?? queue.trim(),
    partition: partition === target.partition ? partition : partition.trim(),
    transactionId: transactionId.trim(),
  };
}

/** Resolves with a sentence that says what happened. */
async function submit(
  { queue, partition, transactionId, headers, payload, delay }: Draft,
  kind: keyof typeof KINDS | 'ephemeral',
): Promise<string> {
  const data = parseTyped('payload', payload);
  const name = partition || DEFAULT_PARTITION;
  if (kind === 'ephemeral') {
    await queen.ephemeral.push(queue, [{ data }], { partition: name });
    return `Pushed to ${name} in ${queue}.`;
  }
  if (kind === 'request') {
    const options = { partition: name, headers: parseHeaders(headers), timeout: '10s' };
    const reply = stringifyExact(await queen.queue(queue).request(data, options));
    return `The reply is ${reply.slice(0, REPLY_LENGTH_MAX)}${reply.length > REPLY_LENGTH_MAX ? '…' : ''}`;
  }
  const result = await queen.queue(queue).send(data, {
    partition: name,
    transactionId: transactionId || undefined,
    headers: parseHeaders(headers),
    delay: delay.trim() || undefined,
  });
  if (result.status === 'duplicate') {
    throw new Error(
      'Nothing was stored: the partition already has a message with this transaction id.',
    );
  }
  if (result.status === 'scheduled') {
    return `The message enters ${name} in ${queue} at ${formatTime(result.deliverAt)}.`;
  }
  return `Pushed to ${name} in ${queue}${'offset' in result ? `, at offset ${result.offset}` : ''}.`;
}

function HeadersField(props: { value: string; onChange: (value: string) => void }): ReactNode {
  return (
    <Field {...props} label="Headers" placeholder="name: value" hint="One on each line." rows={2} />
  );
}

function parseHeaders(text: string): Record<string, string> | undefined {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const headers = new Map<string, string>();
  for (const line of lines) {
    const colon = line.indexOf(':');
    const name = line.slice(0, Math.max(colon, 0)).trim();
    if (name === '') throw new Error(`Write a header as "name: value", not "${line}".`);
    if (headers.has(name)) throw new Error(`The header ${name} is given twice.`);
    headers.set(name, line.slice(colon + 1).trim());
  }
  return headers.size === 0 ? undefined : Object.fromEntries(headers);
}
