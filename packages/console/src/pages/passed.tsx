// The state of a message behind a cursor. The broker does not record whether a worker has got it.

import type { ReactNode } from 'react';

/** The label. */
export function Passed(): ReactNode {
  return (
    <span className="muted" title="Acknowledged, or passed by a seek">
      Passed
    </span>
  );
}
