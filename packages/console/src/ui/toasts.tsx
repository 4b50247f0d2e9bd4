// Shows the toasts above everything else. Screen readers announce them.

import { useLayoutEffect } from 'react';
import type { ReactNode } from 'react';
import { useStore } from '../app/store.ts';
import { toasts } from '../app/toasts.ts';
import { Notice } from './states.tsx';
import { Text } from './values.tsx';

/** Puts the toasts in front of the dialogs. In the browser's top layer, what was shown last is in front. */
export function raiseToasts(): void {
  const element = document.querySelector<HTMLElement>('.toasts');
  element?.togglePopover(false);
  element?.togglePopover(true);
}

/** The place where toasts appear. */
export function Toasts(): ReactNode {
  useLayoutEffect(raiseToasts, []);
  return (
    <div className="toasts" popover="manual" role="log" aria-label="Notifications">
      {useStore(toasts).map(({ id, text, tone }) => (
        <Notice key={id} tone={tone}>
          <Text>{text}</Text>
        </Notice>
      ))}
    </div>
  );
}
