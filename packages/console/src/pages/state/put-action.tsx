// Creates a key, or changes the value of one.

import type { KvRow } from '@queen-ts/client';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { parseTyped, stringifyExact } from '../../text/exact-json.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Json } from '../../ui/code.tsx';
import { Field } from '../../ui/fields.tsx';

interface Target {
  /** Without one, the dialog asks for it. */
  readonly namespace?: string;
  /** The row to change, as the person has seen it. */
  readonly row?: KvRow;
}

/** The button. */
export function PutAction(target: Target): ReactNode {
  return (
    <Action label={target.row ? 'Edit value' : 'New key'} needs="write" look="primary">
      <PutDialog {...target} />
    </Action>
  );
}

function PutDialog(target: Target): ReactNode {
  // After a conflict it is the row that has won, and the draft stays.
  const [row, setRow] = useState(target.row);
  const [namespace, setNamespace] = useState(target.namespace ?? '');
  const [key, setKey] = useState(row?.key ?? '');
  const [text, setText] = useState(row ? stringifyExact(row.value, 2) : '');
  const [ttl, setTtl] = useState('');
  const run = async (): Promise<string> => {
    const value = parseTyped('value', text);
    const [ns, name] = [target.namespace ?? namespace.trim(), target.row?.key ?? key.trim()];
    const expiry = ttl.trim() === '' ? { forever: true, keepTtl: true } : { ttl: ttl.trim() };
    const { applied } = await queen.kv.put(ns, name, value, {
      ...expiry,
      expect: row?.version ?? 0,
    });
    if (applied) return `Wrote the key ${name}.`;
    if (target.row === undefined) throw new Error('Nothing was written: the key exists already.');
    const [current] = (await queen.kv.list(ns, { prefix: name, limit: 1 })).rows;
    const exists = current?.key === name;
    setRow(exists ? current : undefined);
    const [cause, effect] = exists ? ['changed', 'replace that value'] : ['gone', 'create it'];
    throw new Error(
      `Nothing was written: the key has ${cause} since you saw it. Write again to ${effect}.`,
    );
  };
  return (
    <Confirm title={target.row ? 'Edit value' : 'New key'} verb="Write" run={run}>
      {target.namespace === undefined && (
        <Field label="Namespace" required value={namespace} onChange={setNamespace} />
      )}
      {row ? (
        <p>
          This replaces the value of <Subject>{key}</Subject>, if it still has version {row.version}
          .
        </p>
      ) : (
        !target.row && <Field label="Key" required value={key} onChange={setKey} />
      )}
      {row && row !== target.row && <Json value={row.value} />}
      <Field
        label="Value"
        hint="Any JSON value."
        rows={7}
        required
        value={text}
        onChange={setText}
      />
      <Field
        label="Expires after"
        placeholder={row?.expiresAt ? 'Unchanged' : 'Never'}
        hint="A duration such as 90s or 24h."
        value={ttl}
        onChange={setTtl}
      />
    </Confirm>
  );
}
