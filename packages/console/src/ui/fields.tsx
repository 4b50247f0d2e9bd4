// Form fields, and the search box that filters a view through its address.

import { useEffect, useId, useLayoutEffect, useRef, useState } from 'react';
import type { InputHTMLAttributes, ReactNode } from 'react';
import { replaceParams, useAddress } from '../app/location.ts';
import { formatTime } from '../text/format.ts';
import { Icon } from './icon.tsx';
import { unappliedFilters } from './shown.tsx';

const TYPING_PAUSE_MS = 250;

/** Names and JSON must arrive as they were typed. */
export const VERBATIM = {
  autoComplete: 'off',
  autoCapitalize: 'off',
  autoCorrect: 'off',
  spellCheck: false,
} as const;

interface FieldProps extends Pick<
  InputHTMLAttributes<HTMLInputElement>,
  'type' | 'required' | 'placeholder' | 'step' | 'autoFocus'
> {
  readonly label: string;
  readonly hint?: ReactNode;
  readonly value: string;
  readonly onChange: (value: string) => void;
  /** Makes it a text area of this height. */
  readonly rows?: number;
}

/** A labelled text field. */
export function Field({ label, hint, onChange, rows, ...rest }: FieldProps): ReactNode {
  const id = useId();
  const shared = {
    ...VERBATIM,
    ...rest,
    id,
    className: 'input',
    'aria-describedby': hint ? `${id}-hint` : undefined,
    onChange: (event: { target: { value: string } }) => onChange(event.target.value),
  };
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      {rows === undefined ? <input {...shared} /> : <textarea {...shared} rows={rows} />}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

/** Radio buttons. `options` has a title and an explanation for each value. */
export function Choices<Value extends string>(props: {
  readonly label: string;
  readonly value: Value;
  readonly onChange: (value: Value) => void;
  readonly options: Readonly<Record<Value, readonly [title: string, hint: string]>>;
}): ReactNode {
  const name = useId();
  return (
    <fieldset className="choices" aria-label={props.label}>
      {(Object.keys(props.options) as Value[]).map((value) => (
        <label key={value}>
          <input
            type="radio"
            name={name}
            checked={value === props.value}
            onChange={() => props.onChange(value)}
          />
          <span>{props.options[value][0]}</span>
          <small>{props.options[value][1]}</small>
        </label>
      ))}
    </fieldset>
  );
}

/** Turns the page's actions off while a filter shows input that is not applied. */
function useUnapplied(isUnapplied: boolean): void {
  useLayoutEffect(() => {
    if (!isUnapplied) return undefined;
    unappliedFilters.set(unappliedFilters.get() + 1);
    return () => unappliedFilters.set(unappliedFilters.get() - 1);
  }, [isUnapplied]);
}

/** Edits the parameter `param` of the address as the person types, without outer spaces, and returns to the first page. */
export function Search(props: {
  readonly label: string;
  readonly param?: string;
  readonly suggestions?: readonly string[] | undefined;
}): ReactNode {
  const { label, param = 'search', suggestions } = props;
  const listId = useId();
  const applied = useAddress().params[param] ?? '';
  const [draft, setDraft] = useState<string>();
  const timer = useRef(0);
  const sent = useRef<string>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  const [seen, setSeen] = useState(applied);
  if (seen !== applied) {
    setSeen(applied);
    // A link has changed the filter, unless this is the input from before the last keystroke.
    if (applied !== sent.current) setDraft(undefined);
  }
  useUnapplied(draft !== undefined && draft.trim() !== applied);
  const change = (text: string): void => {
    setDraft(text);
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      sent.current = text.trim();
      replaceParams({ [param]: sent.current, page: undefined, after: undefined });
    }, TYPING_PAUSE_MS);
  };
  return (
    <div className="search">
      <Icon name="search" />
      <input
        {...VERBATIM}
        type="search"
        className="input"
        aria-label={label}
        placeholder={label}
        list={suggestions && listId}
        value={draft ?? applied}
        onChange={(event) => change(event.target.value)}
      />
      {suggestions && (
        <datalist id={listId}>
          {suggestions.map((it) => (
            <option key={it} value={it} />
          ))}
        </datalist>
      )}
    </div>
  );
}

/** Edits a time in the address, where it is UTC so that a shared link means the same everywhere. */
export function TimeFilter({
  label,
  param,
}: {
  readonly label: string;
  readonly param: string;
}): ReactNode {
  const appliedMs = Date.parse(useAddress().params[param] ?? '');
  const [draft, setDraft] = useState<string>();
  // The browser gives an incomplete time as the empty text, and often without a change event.
  const [isIncomplete, setIsIncomplete] = useState(false);
  useUnapplied(isIncomplete);
  const check = ({ currentTarget }: { currentTarget: HTMLInputElement }): void =>
    setIsIncomplete(currentTarget.validity.badInput);
  const change = (local: string): void => {
    setDraft(local);
    replaceParams({ [param]: new Date(local).toJSON() ?? undefined, after: undefined });
  };
  return (
    <label className="time-filter">
      {label}
      <input
        type="datetime-local"
        className="input"
        max="9999-12-31T23:59"
        value={
          draft ??
          (Number.isNaN(appliedMs) ? '' : formatTime(appliedMs).slice(0, 16).replace(' ', 'T'))
        }
        aria-invalid={isIncomplete}
        onKeyUp={check}
        onChange={(event) => {
          check(event);
          change(event.target.value);
        }}
        onBlur={(event) => {
          check(event);
          setDraft(undefined);
        }}
      />
      {isIncomplete && (
        <small className="toned bad" role="alert">
          Not applied: give a date and a time.
        </small>
      )}
    </label>
  );
}
