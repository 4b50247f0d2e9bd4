// Blocks of code and JSON, with a button that copies them.

import { useMemo, useState } from 'react';
import type { ReactNode } from 'react';
import { stringifyExact } from '../text/exact-json.ts';
import { formatCount, withVisibleControls } from '../text/format.ts';
import { Icon } from './icon.tsx';

const SHOWN_LENGTH_MAX = 50_000;
const PREVIEW_LENGTH_MAX = 240;
const JSON_TOKEN = /("(?:[^"\\]|\\.)*":?|-?\d[\d.eE+-]*|true|false|null)/;

/** A block of text. `children` replace what is shown, but not what is copied. */
export function Code(props: { readonly text: string; readonly children?: ReactNode }): ReactNode {
  const [copied, setCopied] = useState<string>();
  const copy = (): void =>
    void navigator.clipboard.writeText(props.text).then(
      () => setCopied(props.text),
      () => setCopied(undefined),
    );
  return (
    <div className="code">
      <pre tabIndex={0}>{props.children ?? props.text}</pre>
      {/* Browsers offer the clipboard only over HTTPS and on localhost. */}
      {isSecureContext && (
        <button type="button" className="button small quiet" aria-label="Copy" onClick={copy}>
          <Icon name={copied === props.text ? 'check' : 'copy'} />
        </button>
      )}
    </div>
  );
}

/** A value as indented, coloured JSON. A long one is cut until the person asks for all of it. */
export function Json({ value }: { readonly value: unknown }): ReactNode {
  const [showsAll, setShowsAll] = useState(false);
  const text = useMemo(() => withVisibleControls(stringifyExact(value, 2)), [value]);
  if (text.length <= SHOWN_LENGTH_MAX) return <Code text={text}>{highlighted(text)}</Code>;
  return (
    <>
      <Code text={text}>{showsAll ? text : `${text.slice(0, SHOWN_LENGTH_MAX)}…`}</Code>
      {!showsAll && (
        <button type="button" className="button" onClick={() => setShowsAll(true)}>
          Show all {formatCount(text.length)} characters
        </button>
      )}
    </>
  );
}

/** The start of a value on one line, for a table cell. */
export function JsonPreview({ value }: { readonly value: unknown }): ReactNode {
  const text = useMemo(() => stringifyExact(value).slice(0, PREVIEW_LENGTH_MAX), [value]);
  return <code className="preview">{highlighted(withVisibleControls(text))}</code>;
}

function highlighted(json: string): ReactNode {
  return json.split(JSON_TOKEN).map((part, i) => {
    if (i % 2 === 0) return part;
    const kind = part.endsWith(':') ? 'key' : part.startsWith('"') ? 'string' : 'literal';
    return (
      <span key={i} className={`json-${kind}`}>
        {part}
      </span>
    );
  });
}
