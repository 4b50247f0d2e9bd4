// What stands in for data: notices, errors, placeholders while loading, and empty states.

import { QueenError } from '@queen-ts/client';
import type { UseQueryResult } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { BROKER_URL, isOutage } from '../broker/client.ts';
import { literal } from '../text/format.ts';
import { Code } from './code.tsx';
import { Icon } from './icon.tsx';
import { Showing } from './shown.tsx';
import { Text } from './values.tsx';
import type { Tone } from './values.tsx';

/** A message in a coloured box. */
export function Notice(props: {
  readonly tone: Exclude<Tone, 'neutral'>;
  readonly title?: ReactNode;
  readonly role?: 'alert' | 'listitem';
  readonly children?: ReactNode;
}): ReactNode {
  return (
    <div className={`notice ${props.tone}`} role={props.role}>
      <Icon name={props.tone} />
      <div>
        {props.title && <strong>{props.title}</strong>}
        {props.children && <p>{props.children}</p>}
      </div>
    </div>
  );
}

/** An error in the broker's own words, with its code. */
export function Failure(props: { readonly title: string; readonly error: Error }): ReactNode {
  const { title, error } = props;
  return (
    <Notice tone="bad" role="alert" title={title}>
      <Text>{error.message}</Text>{' '}
      {error instanceof QueenError && <code className="muted">{error.code}</code>}
    </Notice>
  );
}

/**
 * Renders the data of a query once it is there. Data that could not be refreshed stays, below the
 * error; during an outage the connection banner reports that once for the whole page.
 */
export function Loaded<T>(props: {
  readonly query: UseQueryResult<T>;
  readonly children: (data: T) => ReactNode;
}): ReactNode {
  const { data, error } = props.query;
  // While a query without data is fetched again, it has no error of its own.
  const [lastError, setLastError] = useState(error);
  if (!props.query.isFetching && error !== lastError) setLastError(error);
  if (data === undefined) {
    return lastError ? <Failure title="Could not load this" error={lastError} /> : <Loading />;
  }
  return (
    <>
      {error && !isOutage(error) && <Failure title="This may be out of date" error={error} />}
      <Showing isStale={props.query.isPlaceholderData}>{props.children(data)}</Showing>
    </>
  );
}

/** A placeholder. */
export function Loading(): ReactNode {
  return (
    <div className="loading" role="status" aria-label="Loading">
      <div />
      <div />
      <div />
    </div>
  );
}

/** Says that there is nothing to show. `code` uses a client named `queen` to change that. */
export function Empty(props: {
  readonly title: string;
  readonly code?: string;
  readonly actions?: ReactNode;
  readonly children?: ReactNode;
}): ReactNode {
  const setup = `import { Queen } from 'queen-ts';\n\nconst queen = new Queen(${literal(BROKER_URL)});\n`;
  return (
    <div className="empty">
      <h3>{props.title}</h3>
      {props.children && <p className="muted">{props.children}</p>}
      {props.actions && <div className="empty-actions">{props.actions}</div>}
      {props.code && <Code text={setup + props.code} />}
    </div>
  );
}
