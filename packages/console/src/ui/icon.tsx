// The icons, each one path on a 24 × 24 grid.

import type { ReactNode } from 'react';

const CIRCLE = 'M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0';

const PATHS = {
  crown: 'M5 18 3 7l5.5 4.5L12 5l3.5 6.5L21 7l-2 11z',
  overview: 'M3 12h4l3-7 4 14 3-7h4',
  queues: 'M4 5h16v4H4zM4 14h16M4 19h16',
  groups:
    'M5.5 8a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M3 20c0-7 12-7 12 0M16 5c3 1 3 5 0 6M18 15c2 1 3 2.5 3 5',
  pools: `${CIRCLE}M12 3v9l7.8 4.5M12 12l-7.8 4.5`,
  deadLetters: 'M21 12V5H3v14h9M3 6l9 7 9-7M16 16l5 5M21 16l-5 5',
  ephemeral: 'M13 3 5 14h6l-1 7 9-12h-7z',
  cluster: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01',
  traces: 'M4 5h9M8 12h9M13 19h7M4 5v4a3 3 0 0 0 3 3M8 12v4a3 3 0 0 0 3 3h2',
  streams: 'M3 8c3-4 6 4 9 0s6 4 9 0M3 16c3-4 6 4 9 0s6 4 9 0',
  key: 'M3 15.5a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0M11 12l9-9M16 7l3 3',
  lock: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  clock: `${CIRCLE}M12 7v5l3 2`,
  calendar: 'M4 6h16v14H4zM4 11h16M8 3v5M16 3v5',
  search: 'M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0M15.5 15.5 20 20',
  sun: 'M8 12a4 4 0 1 0 8 0a4 4 0 1 0-8 0M12 2v2M12 20v2M2 12h2M20 12h2M5 5l1.5 1.5M17.5 17.5 19 19M5 19l1.5-1.5M17.5 6.5 19 5',
  moon: 'M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5z',
  book: 'M12 6C10 4 6 4 3 5v14c3-1 7-1 9 1 2-2 6-2 9-1V5c-3-1-7-1-9 1v14',
  signOut: 'M10 4H4v16h6M10 12h11M17 8l4 4-4 4',
  menu: 'M4 6h16M4 12h16M4 18h16',
  close: 'M6 6l12 12M18 6 6 18',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  check: 'm5 12 5 5 9-10',
  up: 'M12 19V5M6 11l6-6 6 6',
  down: 'M12 5v14M6 13l6 6 6-6',
  plus: 'M12 5v14M5 12h14',
  good: `${CIRCLE}M8 12l3 3 5-6`,
  info: `${CIRCLE}M12 11v5M12 8h.01`,
  warning: 'M12 4 2.5 20h19zM12 10v4M12 17h.01',
  bad: `${CIRCLE}M12 8v5M12 16h.01`,
} as const;

/** The name of an icon. */
export type IconName = keyof typeof PATHS;

/** A decorative icon in the colour of its text. */
export function Icon({ name }: { readonly name: IconName }): ReactNode {
  return (
    <svg className="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
