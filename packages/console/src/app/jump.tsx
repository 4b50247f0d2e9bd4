// The "Go to" dialog: finds a page, a queue, a partition, its jobs or a message from the keyboard.

import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';
import type { KeyboardEvent, ReactNode } from 'react';
import { createPortal } from 'react-dom';
import { queen } from '../broker/client.ts';
import { useQueues } from '../broker/queries.ts';
import { Dialog } from '../ui/dialog.tsx';
import { VERBATIM } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import type { IconName } from '../ui/icon.tsx';
import { Text } from '../ui/values.tsx';
import { links } from './links.ts';
import { href, navigate } from './location.ts';
import { useSections } from './sections.ts';

const QUEUES_SHOWN = 8;

interface Target {
  readonly label: string;
  readonly icon: IconName;
  readonly target: string;
}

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
  const { targets, isLooking } = useTargets(search.trim());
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
          aria-label="Page, queue, partition or transaction id"
          aria-expanded="true"
          aria-controls="jump-targets"
          aria-activedescendant={`jump-${active}`}
          placeholder="Page, queue, partition or transaction id"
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
        {targets.length === 0 && !isLooking && <p className="muted">Nothing matches.</p>}
      </div>
    </Dialog>
  );
}

function useTargets(search: string): { readonly targets: Target[]; readonly isLooking: boolean } {
  const queues = useQueues({ search: search || undefined, sort: 'name', limit: QUEUES_SHOWN });
  const partitions = useQuery({
    queryKey: ['partitions-named', search],
    queryFn: () => queen.find.partitions(search, { limit: QUEUES_SHOWN }),
    enabled: search !== '',
    refetchInterval: false,
  });
  const jobs = useQuery({
    queryKey: ['jobs-named', search],
    queryFn: () => queen.listJobs({ partition: search, limit: 1 }),
    enabled: search !== '',
    refetchInterval: false,
  });
  const targets: Target[] = [
    ...useSections().map((section) => ({ ...section, target: href([section.segment]) })),
    ...(search === '' ? [] : (queues.data?.queues ?? [])).map(({ name }) => ({
      label: name,
      icon: 'queues' as const,
      target: links.queue(name),
    })),
  ].filter(({ label }) => label.toLowerCase().includes(search.toLowerCase()));
  for (const { queue, partition } of partitions.data?.partitions ?? []) {
    const target = links.partition(queue, partition);
    targets.push({ label: `${partition} in ${queue}`, icon: 'traces', target });
  }
  if (jobs.data?.rows.length)
    targets.push({
      label: `Jobs of ${search}`,
      icon: 'good',
      target: links.jobs({ partition: search }),
    });
  // It comes last and only when the lookups are done, so that a quick Enter never starts a search by mistake.
  const isLooking = queues.isPlaceholderData || partitions.isLoading || jobs.isLoading;
  if (search !== '' && !isLooking && partitions.isSuccess) {
    const label = `Find the message with transaction id ${search}`;
    targets.push({ label, icon: 'search', target: links.find({ id: search }) });
  }
  return { targets, isLooking };
}
