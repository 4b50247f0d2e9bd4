// Pushes a test message.

import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { parseExact } from '../../text/exact-json.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Field } from '../../ui/fields.tsx';

const DEFAULT_PARTITION = 'Default';

interface Target {
  /** Without one, the dialog asks for it. */
  readonly queue?: string;
  readonly partition?: string;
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
  const run = async (): Promise<string> => {
    const data = parsePayload(payload);
    const name = partition || DEFAULT_PARTITION;
    if (target.isEphemeral) {
      await queen.ephemeral.push(queue, [{ data }], { partition: name });
      return `Pushed to ${name} in ${queue}.`;
    }
    const item = {
      data,
      transactionId: transactionId || undefined,
      headers: parseHeaders(headers),
    };
    const [result] = await queen.queue(queue).partition(name).push([item]);
    if (result?.status === 'duplicate') {
      throw new Error(
        'Nothing was stored: the partition already has a message with this transaction id.',
      );
    }
    return `Pushed to ${name} in ${queue}, at offset ${result?.offset}.`;
  };
  return (
    <Confirm title="Push a message" verb="Push" run={run}>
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
      {!target.isEphemeral && (
        <Field
          label="Transaction id"
          placeholder="Generated"
          value={transactionId}
          onChange={setTransactionId}
        />
      )}
    </Confirm>
  );
}

function HeadersField(props: { value: string; onChange: (value: string) => void }): ReactNode {
  return (
    <Field {...props} label="Headers" placeholder="name: value" hint="One on each line." rows={2} />
  );
}

function parsePayload(text: string): unknown {
  try {
    return parseExact(text);
  } catch (cause) {
    throw new Error(`The payload is not valid JSON: ${(cause as Error).message}`, { cause });
  }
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
