// Modal dialogs. The browser's own element traps the focus, closes on Escape and restores the focus.

import { useId, useLayoutEffect, useRef } from 'react';
import type { ReactNode } from 'react';
import { Icon } from './icon.tsx';
import { raiseToasts } from './toasts.tsx';

interface DialogProps {
  readonly title: ReactNode;
  /** Must unmount the dialog. */
  readonly onClose: () => void;
  /** A panel at the side, for reading. A click beside it closes it. */
  readonly isDrawer?: boolean;
  readonly children: ReactNode;
}

/** A dialog that is open while it is mounted. Its first field gets the focus, else its close button. */
export function Dialog({ title, onClose, isDrawer = false, children }: DialogProps): ReactNode {
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const dialog = element.current!;
    dialog.showModal();
    raiseToasts();
    dialog.querySelector<HTMLElement>('input:not([type=radio]), textarea, :checked')?.focus();
    return () => dialog.close();
  }, []);
  return (
    <dialog
      ref={element}
      className={isDrawer ? 'drawer' : undefined}
      aria-labelledby={titleId}
      onClose={(event) => event.target === event.currentTarget && onClose()}
      onMouseDown={({ clientX, target, currentTarget }) => {
        const isBeside = target === currentTarget && clientX < currentTarget.offsetLeft;
        if (isDrawer && isBeside) onClose();
      }}
    >
      <header className="dialog-head">
        <h2 id={titleId}>{title}</h2>
        <button type="button" className="button small quiet" aria-label="Close" onClick={onClose}>
          <Icon name="close" />
        </button>
      </header>
      {children}
    </dialog>
  );
}
