// The actions on one key of a pool: pause, resume, and its own limits.

import type { Pool, PoolKey, PoolOverride } from '@queen-ts/client';
import { findPoolOverride } from '@queen-ts/client/internal';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { Action, closeAction, Confirm, Subject } from '../../ui/action.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Field } from '../../ui/fields.tsx';
import { Failure } from '../../ui/states.tsx';
import { Text } from '../../ui/values.tsx';
import { draftOf, numberOf, RateFields, rateOf } from '../flow-control/limits.tsx';
import { PauseForm } from '../flow-control/pauses.tsx';

interface KeyProps {
  readonly pool: Pool;
  readonly use: PoolKey;
}

function labelOf(key: string): string {
  return key === '' ? 'the names that do not match' : key;
}

/** The buttons of a row. */
export function KeyActions({ pool, use }: KeyProps): ReactNode {
  const { key, pause } = use;
  const resume = async (): Promise<string> => {
    await queen.admin.resumePoolKey(pool.name, key);
    return `Resumed ${labelOf(key)}.`;
  };
  return (
    <>
      {pause === null ? (
        <Action label="Pause" needs="write" look="small">
          <PauseForm
            scope="key"
            name={labelOf(key)}
            pause={(options) => queen.admin.pausePoolKey(pool.name, key, options)}
          >
            No group of <Subject>{pool.name}</Subject> gets messages of{' '}
            <Subject>{labelOf(key)}</Subject>.
          </PauseForm>
        </Action>
      ) : (
        <Action label="Resume" needs="write" look="small">
          <Confirm title="Resume key" verb="Resume" run={resume}>
            <p>
              This ends the pause of <Subject>{labelOf(key)}</Subject>. Waiting workers get messages
              at once.
            </p>
            {pause.by && (
              <p>
                It was paused by <Subject>{pause.by}</Subject>.
              </p>
            )}
            {pause.reason && <Text>{`Reason: ${pause.reason}`}</Text>}
          </Confirm>
        </Action>
      )}{' '}
      <Action label="Change limits" needs="write" look="small">
        <OverrideDialog pool={pool} use={use} />
      </Action>
    </>
  );
}

function OverrideDialog({ pool, use }: KeyProps): ReactNode {
  const own = useQuery({
    queryKey: ['pool-override', pool.name, use.key],
    queryFn: () => findPoolOverride(queen.admin, pool.name, use.key),
    // The form starts from what is stored now, not from an earlier dialog.
    gcTime: 0,
  });
  if (own.data) return <OverrideForm pool={pool} use={use} own={own.data} />;
  return (
    own.error && (
      <Dialog title="Change limits" onClose={closeAction}>
        <Failure title="The limits were not read" error={own.error} />
      </Dialog>
    )
  );
}

function OverrideForm({
  pool,
  use: { key },
  own,
}: KeyProps & { readonly own: PoolOverride }): ReactNode {
  const [concurrency, setConcurrency] = useState(String(own.concurrency ?? ''));
  const [rate, setRate] = useState(draftOf(own.rate ?? null));
  const [weight, setWeight] = useState(String(own.weight ?? ''));
  const run = async (): Promise<string> => {
    await queen.admin.setPoolKey(pool.name, key, {
      concurrency: numberOf(concurrency),
      rate: rateOf(rate),
      weight: numberOf(weight),
    });
    return `Saved the limits of ${labelOf(key)}.`;
  };
  return (
    <Confirm title="Change limits" verb="Save" run={run}>
      <p>
        They hold for <Subject>{labelOf(key)}</Subject> in all groups of the pool. With an empty
        field, it has the pool’s limit.
      </p>
      <Field
        label="Slots"
        type="number"
        placeholder={String(pool.perKey.concurrency ?? '')}
        value={concurrency}
        onChange={setConcurrency}
      />
      <RateFields label="Deliveries" draft={rate} onChange={setRate} />
      <Field
        label="Weight"
        type="number"
        placeholder="1"
        hint="Its share of the workers, beside keys with the weight 1."
        value={weight}
        onChange={setWeight}
      />
    </Confirm>
  );
}
