// The "Go to" dialog: finds a page or a queue from the keyboard.

import { useEffect, useState } from 'react';
import type { KeyboardEvent, ReactNode } from 'react';
import { createPortal } from 'react-dom';
import { useQueues } from '../broker/queries.ts';
import { Dialog } from '../ui/dialog.tsx';
import { VERBATIM } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Text } from '../ui/values.tsx';
import { links } from './links.ts';
import { href, navigate } from './location.ts';
import { useSections } from './sections.ts';

const QUEUES_SHOWN = 8;

/** The button that opens the dialog, as do `/` and Ctrl-K. */
export function Jump(): ReactNode {
  const [isOpen, setIsOpen] = useState(false);
  useEffect(() => {
    const onKey = (event: globalThis.KeyboardEvent): void => {
      const isTyping = (event.target as Element).matches('input, textarea, select');
      const hasModifier = event.ctrlKey || event.metaKey;
      const isShortcut = hasModifier ? event.key === 'k' : event.key === '/' && !isTyping;
      if (!isShortcut || document.querySelector('dialog') !== null) return;
      event.preventDefault();
      setIsOpen(true);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  return (
    <>
      <button type="button" className="button jump-button" onClick={() => setIsOpen(true)}>
        <Icon name="search" />
        Go to…
        <kbd aria-hidden="true">/</kbd>
      </button>
      {isOpen && createPortal(<JumpDialog onClose={() => setIsOpen(false)} />, document.body)}
    </>
  );
}

function JumpDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const [search, setSearch] = useState('');
  const [moves, setMoves] = useState(0);
  const queues = useQueues({ search: search || undefined, sort: 'name', limit: QUEUES_SHOWN });
  const targets = [
    ...useSections().map((section) => ({ ...section, target: href([section.segment]) })),
    ...(search === '' ? [] : (queues.data?.queues ?? [])).map(({ name }) => ({
      label: name,
      icon: 'queues' as const,
      target: links.queue(name),
    })),
  ].filter(({ label }) => label.toLowerCase().includes(search.toLowerCase()));
  const active = ((moves % targets.length) + targets.length) % targets.length;
  const onKeyDown = (event: KeyboardEvent): void => {
    const target = targets[active]?.target;
    if (event.key === 'ArrowDown') setMoves(moves + 1);
    else if (event.key === 'ArrowUp') setMoves(moves - 1);
    else if (event.key === 'Enter' && target !== undefined) go(target);
    else return;
    event.preventDefault();
  };
  const go = (target: string): void => {
    onClose();
    navigate(target);
  };
  return (
    <Dialog title="Go to" onClose={onClose}>
      <div className="stack">
        <input
          {...VERBATIM}
          className="input"
          role="combobox"
          aria-label="Page or queue"
          aria-expanded="true"
          aria-controls="jump-targets"
          aria-activedescendant={`jump-${active}`}
          placeholder="Page or queue"
          value={search}
          onKeyDown={onKeyDown}
          onChange={(event) => {
            setSearch(event.target.value);
            setMoves(0);
          }}
        />
        <div id="jump-targets" role="listbox" aria-label="Matches">
          {targets.map(({ label, icon, target }, i) => (
            <div
              key={target}
              id={`jump-${i}`}
              className="nav-item"
              role="option"
              aria-selected={i === active}
              onClick={() => go(target)}
            >
              <Icon name={icon} />
              <Text>{label}</Text>
            </div>
          ))}
        </div>
        {targets.length === 0 && !queues.isFetching && <p className="muted">Nothing matches.</p>}
      </div>
    </Dialog>
  );
}
