// The events of a trace, in the order in which they happened.

import type { TraceRecord } from '@queen-ts/client';
import type { ReactNode } from 'react';
import { links } from '../../app/links.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { formatDuration } from '../../text/format.ts';
import { Json } from '../../ui/code.tsx';
import { Badge, Id, NameLink, Text, Time } from '../../ui/values.tsx';

/** Shows `events`, which come newest first, with the oldest at the top. */
export function Timeline(props: {
  readonly events: readonly TraceRecord[];
  /** Whether they concern several messages, so that each says which. */
  readonly namesMessages?: boolean;
}): ReactNode {
  const events = props.events.toReversed();
  return (
    <ol className="timeline" aria-label="Trace">
      {events.map((event, i) => (
        <li key={i}>
          <div className="row">
            <strong>
              <Text>{event.eventType}</Text>
            </strong>
            {event.names.map((name) => (
              <Badge key={name} tone="info">
                <NameLink href={links.trace(name)}>{name}</NameLink>
              </Badge>
            ))}
            <small className="when">
              {i > 0 && `+${formatDuration(secondsBetween(events[i - 1]!, event))} · `}
              <Time value={event.createdAt} />
            </small>
          </div>
          <small className="separated">
            {props.namesMessages && <Message event={event} />}
            {event.consumerGroup && (
              <span>
                Group <Text>{groupLabel(event.consumerGroup)}</Text>
              </span>
            )}
            {event.worker && (
              <span>
                Worker <Text>{event.worker}</Text>
              </span>
            )}
          </small>
          {event.data !== null && <Json value={event.data} />}
        </li>
      ))}
    </ol>
  );
}

function Message({ event }: { readonly event: TraceRecord }): ReactNode {
  const { queue_name: queue, partition_name: partition } = event;
  return (
    <>
      {queue !== null && partition !== null && (
        <span>
          <NameLink href={links.queue(queue)}>{queue}</NameLink>
          {' / '}
          <NameLink href={links.partition(queue, partition)}>{partition}</NameLink>
        </span>
      )}
      <span>
        Transaction id <Id>{event.transactionId}</Id>
      </span>
    </>
  );
}

function secondsBetween(earlier: TraceRecord, later: TraceRecord): number {
  return (Date.parse(later.createdAt) - Date.parse(earlier.createdAt)) / 1000;
}
