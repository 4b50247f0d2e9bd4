// Actions that change the broker: a button for those whose role allows it, and the dialog that asks
// first, runs the action, and reports how it ended.

import { QueenError } from '@queen-ts/client';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { useAccess } from '../app/access.ts';
import type { Permission } from '../app/access.ts';
import { createStore, useStore } from '../app/store.ts';
import { Dialog } from './dialog.tsx';
import { Field } from './fields.tsx';
import { Icon } from './icon.tsx';
import type { IconName } from './icon.tsx';
import { Failure } from './states.tsx';
import { toast } from './toasts.tsx';
import { Text } from './values.tsx';

/** Held outside the page, so that a dialog outlives a row that a refresh removes. */
const openDialog = createStore<ReactNode>(null);

/** Closes the dialog of the current action, if there is one. */
export function closeAction(): void {
  openDialog.set(null);
}

/** The place where the dialog of the current action is rendered. */
export function ActionOutlet(): ReactNode {
  return useStore(openDialog);
}

/** A button that opens `children`, a dialog, as they are at the time of the click. */
export function Action(props: {
  readonly label: string;
  /** Without this permission there is no button. */
  readonly needs: Permission;
  /** Classes of the button: `primary`, `danger`, `small`. */
  readonly look?: string;
  readonly icon?: IconName;
  readonly children: ReactNode;
}): ReactNode {
  if (!useAccess().can(props.needs)) return null;
  return (
    <button
      type="button"
      className={`button ${props.look ?? ''}`}
      aria-haspopup="dialog"
      onClick={() => openDialog.set(props.children)}
    >
      {props.icon && <Icon name={props.icon} />}
      {props.label}
    </button>
  );
}

interface ConfirmProps {
  readonly title: string;
  /** The label of the button that runs the action. */
  readonly verb: string;
  readonly isDestructive?: boolean;
  readonly isDisabled?: boolean;
  /** Whether closing the dialog stops the action. */
  readonly isStoppable?: boolean;
  /** A name that the person must type first. */
  readonly typedName?: string;
  /** Resolves with a sentence that says what happened. */
  readonly run: () => Promise<string>;
  /** What the action affects, and its fields. */
  readonly children: ReactNode;
}

/** The dialog of an {@link Action}. It stays open when the action fails. */
export function Confirm(props: ConfirmProps): ReactNode {
  const { title, verb, isDestructive, isDisabled, typedName, run, children } = props;
  const [typed, setTyped] = useState('');
  const queries = useQueryClient();
  const action = useMutation({
    mutationFn: run,
    onSuccess: (text) => toast(text),
    // It may fail after the person has closed the dialog.
    onError: (error) => openDialog.get() === null && toast(`${title}: ${error.message}`, 'bad'),
    onSettled: () => void queries.invalidateQueries(),
  });
  // A name with a line break or a control character cannot be typed.
  const mustType = typedName !== undefined && !/\p{C}/u.test(typedName);
  const isBlocked = isDisabled || action.isPending || (mustType && typed !== typedName);
  const dismissal = props.verb.startsWith('Cancel') ? 'Keep' : 'Cancel';
  return (
    <Dialog title={title} onClose={closeAction}>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBlocked) action.mutate(undefined, { onSuccess: closeAction });
        }}
      >
        {children}
        {mustType && <Field label="Type its name to confirm" value={typed} onChange={setTyped} />}
        {action.error && <Failure title={failureTitle(action.error)} error={action.error} />}
        <div className="dialog-actions">
          <button type="button" className="button" onClick={closeAction}>
            {action.isPending ? (props.isStoppable ? 'Stop' : 'Close') : dismissal}
          </button>
          <button
            className={`button primary ${isDestructive ? 'danger' : ''}`}
            disabled={isBlocked}
          >
            {action.isPending ? 'Working…' : verb}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** The name of what an action affects. */
export function Subject({ children }: { readonly children: string }): ReactNode {
  return (
    <strong>
      <Text>{children}</Text>
    </strong>
  );
}

function failureTitle(error: Error): string {
  const isInDoubt = error instanceof QueenError && !error.outcomeKnown;
  return isInDoubt ? 'This may have taken effect: check before you repeat it' : 'That did not work';
}
