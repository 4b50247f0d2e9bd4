// One dead letter in full, and its replay as it is or with an edited payload.

import type { DeadLetter } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { hrefWith, replaceParams, useAddress } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { parseTyped, stringifyExact } from '../../text/exact-json.ts';
import { withVisibleControls } from '../../text/format.ts';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Code, Json } from '../../ui/code.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Field } from '../../ui/fields.tsx';
import { Facts } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Id, NameLink, Time } from '../../ui/values.tsx';
import { Headers } from '../headers.tsx';
import { MessageTrace } from '../traces/message-trace.tsx';
import { AudienceChoice, audienceOption } from './bulk-dialog.tsx';
import type { Audience } from './bulk-dialog.tsx';

/** Most dead letters of one partition and instant that are searched for the one in the address. */
const SIMULTANEOUS_MAX = 10_000;

const close = (): void => replaceParams({ letter: undefined, in: undefined, at: undefined });

/** The address of a dead letter's drawer. Its partition and time find it when it is not listed. */
export function letterHref({ id, partition, failedAt }: DeadLetter): string {
  return hrefWith({ letter: id, in: partition, at: failedAt });
}

/** The drawer of the dead letter that the address names. `listed` saves the search for it. */
export function LetterDrawer(props: {
  readonly queue: string;
  readonly listed: DeadLetter | undefined;
}): ReactNode {
  const { queue, listed } = props;
  const { letter: id, in: partition, at } = useAddress().params;
  const found = useQuery<DeadLetter | null>({
    queryKey: ['dead-letter', queue, id],
    structuralSharing: false,
    async queryFn() {
      if (partition === undefined || at === undefined) return null;
      const filter = { queue, partition, from: at, to: at };
      const { messages } = await queen.deadLetters.search(filter, { limit: SIMULTANEOUS_MAX });
      return messages.find((letter) => letter.id === id) ?? null;
    },
    ...(listed && { initialData: listed }),
    staleTime: 'static',
    refetchInterval: false,
    gcTime: 0,
  });
  return (
    <Dialog title="Dead letter" isDrawer onClose={close}>
      <Loaded query={found}>
        {(letter) =>
          letter === null ? (
            <Empty title="This dead letter is gone">It was replayed, purged or has expired.</Empty>
          ) : (
            <Letter letter={letter} />
          )
        }
      </Loaded>
    </Dialog>
  );
}

function Letter({ letter }: { readonly letter: DeadLetter }): ReactNode {
  const { queue, partition, consumerGroup: group, offset } = letter;
  return (
    <div className="stack">
      <Facts
        of={{
          Partition: (
            <NameLink href={links.partition(queue, partition, { group })}>{partition}</NameLink>
          ),
          Group: <NameLink href={links.group(group, queue)}>{groupLabel(group)}</NameLink>,
          Offset: (
            <a href={links.partition(queue, partition, { group, to: offset, message: offset })}>
              {offset}
            </a>
          ),
          'Transaction id': <Id>{letter.transactionId}</Id>,
          ...(letter.originalTransactionId !== undefined && {
            'Replay of': <Id>{letter.originalTransactionId}</Id>,
          }),
          Pushed: <Time value={letter.createdAt} />,
          Failed: <Time value={letter.failedAt} />,
          Retries: letter.retryCount,
        }}
      />
      {letter.errorMessage && (
        <>
          <h3>Error</h3>
          <Code text={withVisibleControls(letter.errorMessage)} />
          {letter.errorStack && <Code text={withVisibleControls(letter.errorStack)} />}
        </>
      )}
      <Headers headers={letter.headers} />
      <h3>Payload</h3>
      <Json value={letter.data} />
      <MessageTrace partitionId={letter.partitionId} transactionId={letter.transactionId} />
      <div className="dialog-actions">
        <Action label="Edit and replay" needs="write" on={{ Group: groupLabel(group) }}>
          <ReplayDialog letter={letter} isEdited />
        </Action>
        <Action label="Replay" needs="write" look="primary" on={{ Group: groupLabel(group) }}>
          <ReplayDialog letter={letter} />
        </Action>
      </div>
    </div>
  );
}

function ReplayDialog(props: {
  readonly letter: DeadLetter;
  readonly isEdited?: boolean;
}): ReactNode {
  const { letter, isEdited } = props;
  const [text, setText] = useState(() => (isEdited ? stringifyExact(letter.data, 2) : ''));
  const [audience, setAudience] = useState<Audience>('failed');
  const run = async (): Promise<string> => {
    const { result } = await queen.deadLetters.replay(letter.id, {
      ...audienceOption(audience),
      payload: isEdited ? parseTyped('payload', text) : undefined,
    });
    if (result === 'duplicate')
      throw new Error('The partition already has a replayed copy of this message.');
    close();
    return `Replayed 1 dead letter of ${letter.queue}.`;
  };
  return (
    <Confirm title={isEdited ? 'Edit and replay' : 'Replay dead letter'} verb="Replay" run={run}>
      <p>
        This moves <Subject>{letter.transactionId}</Subject> to the end of the partition{' '}
        <Subject>{letter.partition}</Subject> in <Subject>{letter.queue}</Subject>.
      </p>
      {isEdited && (
        <Field
          label="Payload"
          hint="Any JSON value. It replaces the payload of the copy."
          rows={10}
          required
          value={text}
          onChange={setText}
        />
      )}
      <AudienceChoice value={audience} onChange={setAudience} />
    </Confirm>
  );
}
