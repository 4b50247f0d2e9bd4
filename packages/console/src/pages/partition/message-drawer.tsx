// One message in full.

import type { Explanation } from '@queen-ts/client';
import { skipToken, useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { replaceParams } from '../../app/location.ts';
import { queen } from '../../broker/client.ts';
import { Json } from '../../ui/code.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { Facts } from '../../ui/page.tsx';
import { Empty, Loaded } from '../../ui/states.tsx';
import { Id, Text, Time } from '../../ui/values.tsx';
import { Headers } from '../headers.tsx';
import { MessageTrace } from '../traces/message-trace.tsx';
import { readRecords } from './records.ts';

const ONCE = { refetchInterval: false, refetchOnWindowFocus: false } as const;

/** The drawer of the message at `offset`. */
export function MessageDrawer({
  place,
  offset,
}: {
  readonly place: Explanation;
  readonly offset: number;
}): ReactNode {
  const { queue, partition, group, partitionId, logStart, tail } = place;
  const isRetained = offset >= logStart && offset < tail;
  const records = useQuery({
    ...ONCE,
    queryKey: ['record', partitionId, offset, isRetained],
    queryFn: () =>
      isRetained ? readRecords({ queue, partition, group, first: offset, last: offset }) : [],
  });
  const transactionId = records.data?.[0]?.transactionId;
  const detail = useQuery({
    ...ONCE,
    queryKey: ['message', partitionId, transactionId],
    queryFn:
      transactionId === undefined
        ? skipToken
        : () => queen.admin.getMessage(partitionId, transactionId),
  }).data;
  return (
    <Dialog
      title={`Message ${offset}`}
      isDrawer
      onClose={() => replaceParams({ message: undefined })}
    >
      <Loaded query={records}>
        {([record]) =>
          record === undefined ? (
            <Empty title="No message is retained at this offset" />
          ) : (
            <div className="stack">
              <Facts
                of={{
                  Queue: <Text>{queue}</Text>,
                  Partition: <Text>{partition}</Text>,
                  Pushed: <Time value={record.ts} />,
                  'Transaction id': <Id>{record.transactionId}</Id>,
                  ...(record.originalTransactionId !== undefined && {
                    'Replay of': <Id>{record.originalTransactionId}</Id>,
                  }),
                  'Trace id': detail?.traceId && <Id>{detail.traceId}</Id>,
                  Producer: detail?.producerSub && <Text>{detail.producerSub}</Text>,
                  Encrypted: detail?.isEncrypted && 'At rest',
                }}
              />
              <Headers headers={record.headers} />
              <h3>Payload</h3>
              {record.lost ? (
                <p className="muted">Lost with a damaged file</p>
              ) : (
                <Json value={record.payload} />
              )}
              <MessageTrace partitionId={partitionId} transactionId={record.transactionId} />
            </div>
          )
        }
      </Loaded>
    </Dialog>
  );
}
