// The trace of one message: the events that consumers have recorded about it.

import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { queen } from '../../broker/client.ts';
import { formatCount, plural } from '../../text/format.ts';
import { Loaded } from '../../ui/states.tsx';
import { PAGE_SIZE } from '../../ui/table.tsx';
import { Timeline } from './timeline.tsx';

/** A section of a drawer. */
export function MessageTrace(props: {
  readonly partitionId: string;
  readonly transactionId: string;
}): ReactNode {
  const { partitionId, transactionId } = props;
  const trace = useQuery({
    queryKey: ['message-trace', partitionId, transactionId],
    queryFn: () =>
      queen.admin.getTracesForMessage(partitionId, transactionId, { limit: PAGE_SIZE }),
  });
  return (
    <>
      <h3>Trace</h3>
      <Loaded query={trace}>
        {({ traces, total }) =>
          total === 0 ? (
            <p className="muted">
              No events. A consumer records one with <code>{'await message.trace({ data })'}</code>.
            </p>
          ) : (
            <>
              {total > traces.length && (
                <p className="muted">
                  The newest {formatCount(traces.length)} of {plural(total, 'event')}.
                </p>
              )}
              <Timeline events={traces} />
            </>
          )
        }
      </Loaded>
    </>
  );
}
