// Actions that change the broker: a button for those whose role allows it, and the dialog that asks
// first, runs the action, and reports how it ended.

import { QueenError } from '@queen-ts/client';
import type { Queen } from '@queen-ts/client';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import type { ReactNode } from 'react';
import { useAccess } from '../app/access.ts';
import type { Permission } from '../app/access.ts';
import { createStore, useStore } from '../app/store.ts';
import { toast } from '../app/toasts.ts';
import { clientIfExists, queen, token } from '../broker/client.ts';
import { Dialog } from './dialog.tsx';
import { Field } from './fields.tsx';
import { Icon } from './icon.tsx';
import type { IconName } from './icon.tsx';
import { Facts } from './page.tsx';
import { Showing, useShown } from './shown.tsx';
import type { Shown } from './shown.tsx';
import { Failure } from './states.tsx';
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

/** A button that opens `children`, a dialog, as they are at the time of the click. It is off while the page is stale. */
export function Action(props: {
  readonly label: string;
  /** Without this permission there is no button. */
  readonly needs: Permission;
  /** Classes of the button: `primary`, `danger`, `small`. */
  readonly look?: string;
  readonly icon?: IconName;
  /** What it acts on, beyond what the page around it names. */
  readonly on?: Shown['names'];
  readonly children: ReactNode;
}): ReactNode {
  const { names, isStale, ...target } = useShown();
  if (!useAccess().can(props.needs)) return null;
  const dialog = (
    <Showing names={{ ...names, ...props.on }} {...target}>
      {props.children}
    </Showing>
  );
  return (
    <button
      type="button"
      className={`button ${props.look ?? ''}`}
      aria-haspopup="dialog"
      disabled={isStale}
      onClick={() => openDialog.set(dialog)}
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
  /** Resolves with a sentence that says what happened. A change through `client` creates no queue or group again. */
  readonly run: (client: Queen) => Promise<string>;
  /** What the action affects, and its fields. */
  readonly children: ReactNode;
}

/** The dialog of an {@link Action}. It stays open when the action fails. */
export function Confirm(props: ConfirmProps): ReactNode {
  const { title, verb, isDestructive, isDisabled, typedName, run, children } = props;
  const [typed, setTyped] = useState('');
  const action = useRun(title, run);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    // In a tall dialog, the error lies behind the buttons.
    if (action.error) form.current?.scrollIntoView({ block: 'end' });
  }, [action.error]);
  const { names = {} } = useShown();
  const named = Object.entries(names).flatMap(([label, name]) =>
    name ? [[label, <Text key={label}>{name}</Text>] as const] : [],
  );
  // A name with a line break or a control character cannot be typed.
  const mustType = typedName !== undefined && !/\p{C}/u.test(typedName);
  const isBlocked = isDisabled || action.isPending || (mustType && typed !== typedName);
  const dismissal = props.verb.startsWith('Cancel') ? 'Keep' : 'Cancel';
  return (
    <Dialog title={title} onClose={closeAction}>
      <form
        ref={form}
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBlocked) action.start();
        }}
      >
        {named.length > 0 && <Facts of={Object.fromEntries(named)} />}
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

/** Runs an action once at a time. Its end is reported also if the dialog was closed, but not after a sign-out. */
function useRun(
  title: string,
  run: ConfirmProps['run'],
): { readonly start: () => void; readonly isPending: boolean; readonly error: Error | null } {
  const { verify, ifExists } = useShown();
  const queries = useQueryClient();
  const [owner] = useState(token.get);
  // `isPending` changes only with the next render, which a second click can precede.
  const isStarted = useRef(false);
  const isOpen = useRef(false);
  useEffect(() => {
    isOpen.current = true;
    return () => void (isOpen.current = false);
  }, []);
  const { mutate, isPending, error } = useMutation({
    async mutationFn() {
      await verify?.();
      return run(ifExists === undefined ? queen : clientIfExists(ifExists));
    },
    onSuccess(text) {
      if (token.get() === owner) toast(text);
      if (isOpen.current) closeAction();
    },
    onError({ message }) {
      isStarted.current = false;
      if (!isOpen.current && token.get() === owner) toast(`${title}: ${message}`, 'bad');
    },
    onSettled: () => void queries.invalidateQueries(),
  });
  const start = (): void => {
    if (!isStarted.current) mutate();
    isStarted.current = true;
  };
  return { start, isPending, error };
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
