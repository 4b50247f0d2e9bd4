// The screens before the console opens, and the form that asks for a token.

import { useEffect, useState } from 'react';
import type { ReactNode } from 'react';
import { token } from '../broker/client.ts';
import { closeAction } from '../ui/action.tsx';
import { Code } from '../ui/code.tsx';
import { Field } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Failure } from '../ui/states.tsx';

const NO_TOKEN = new Error('A token has only letters, digits and the characters . - _');

/** A box in the middle of an empty screen. */
export function Gate({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <main className="sign-in card card-body stack">
      <h1 className="brand">
        <Icon name="crown" />
        Queen TS
      </h1>
      {children}
    </main>
  );
}

/** Asks for a token. `refusal` is why the node did not accept the last one. */
export function SignIn({ refusal }: { readonly refusal: Error | undefined }): ReactNode {
  const [typed, setTyped] = useState('');
  const [isMalformed, setIsMalformed] = useState(false);
  useEffect(() => {
    document.title = 'Sign in · Queen TS';
    closeAction();
  }, []);
  const submit = (): void => {
    const text = typed.replace(/^\s*Bearer\s/i, '').replaceAll(/\s/g, '');
    // Anything else could not be sent in a header, which would look like a lost connection.
    if (/^[\w.-]+$/.test(text)) token.set(text);
    else setIsMalformed(true);
  };
  const error = isMalformed ? NO_TOKEN : refusal;
  return (
    <Gate>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          submit();
        }}
      >
        <Field
          label="Token"
          type="password"
          required
          autoFocus
          hint="This node requires a JWT. It is kept until you close this tab."
          value={typed}
          onChange={setTyped}
        />
        {error && <Failure title="The token was not accepted" error={error} />}
        <button className="button primary">Sign in</button>
      </form>
      <small>If the node verifies tokens with JWT_SECRET, set that variable and run:</small>
      <Code text="npx queen-ts token --role read-only" />
    </Gate>
  );
}
