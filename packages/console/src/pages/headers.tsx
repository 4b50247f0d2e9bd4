// The headers of a message, a dead letter or a timer.

import { Fragment } from 'react';
import type { ReactNode } from 'react';
import { Id } from '../ui/values.tsx';

/** A section of a drawer; nothing if there are no headers. */
export function Headers(props: {
  readonly headers: Readonly<Record<string, string>> | undefined;
}): ReactNode {
  if (props.headers === undefined) return null;
  return (
    <>
      <h3>Headers</h3>
      <dl className="facts">
        {Object.entries(props.headers).map(([name, value]) => (
          <Fragment key={name}>
            <dt>
              <Id>{name}</Id>
            </dt>
            <dd>
              <Id>{value}</Id>
            </dd>
          </Fragment>
        ))}
      </dl>
    </>
  );
}
