// The frame of the console: navigation, the current page, and what floats above it.

import { Fragment, useEffect, useRef, useState } from 'react';
import type { ReactNode } from 'react';
import { BROKER_URL, token } from '../broker/client.ts';
import { ActionOutlet, closeAction } from '../ui/action.tsx';
import { Icon } from '../ui/icon.tsx';
import { Toasts } from '../ui/toasts.tsx';
import { Text } from '../ui/values.tsx';
import { useAccess } from './access.ts';
import { ConnectionBanner, useHealth } from './connection.tsx';
import { CrashGuard } from './crash-guard.tsx';
import { Jump } from './jump.tsx';
import { links } from './links.ts';
import { href, useAddress } from './location.ts';
import { Routes } from './routes.tsx';
import { useSections } from './sections.ts';
import { useStore } from './store.ts';
import { theme, toggleTheme } from './theme.ts';

/** The console of a known caller. */
export function Shell(): ReactNode {
  const { segments } = useAddress();
  const path = href(segments);
  const main = useRef<HTMLElement>(null);
  const shownPath = useRef(path);
  useEffect(() => {
    if (shownPath.current === path) return;
    shownPath.current = path;
    // What loading a new document would do.
    closeAction();
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);
  return (
    <div className="shell">
      <button type="button" className="button skip-link" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <div className="rail">
        <Sidebar path={path} current={segments[0] ?? ''} />
      </div>
      <main ref={main} tabIndex={-1}>
        <ConnectionBanner />
        <CrashGuard key={path}>
          <Routes segments={segments} />
          <ActionOutlet />
        </CrashGuard>
      </main>
      <Toasts />
    </div>
  );
}

function Sidebar({ path, current }: { path: string; current: string }): ReactNode {
  // On a phone the menu is open until the page changes.
  const [openAt, setOpenAt] = useState<string>();
  if (openAt !== undefined && openAt !== path) setOpenAt(undefined);
  const isOpen = openAt === path;
  const sections = useSections();
  return (
    <aside className={isOpen ? 'sidebar open' : 'sidebar'}>
      <div className="sidebar-head">
        <a className="brand" href={links.overview()}>
          <Icon name="crown" />
          Queen TS
        </a>
        <button
          type="button"
          className="button menu-button"
          aria-label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpenAt(isOpen ? undefined : path)}
        >
          <Icon name={isOpen ? 'close' : 'menu'} />
        </button>
      </div>
      <div className="sidebar-body">
        {sections.length > 0 && <Jump />}
        <nav aria-label="Main">
          {sections.map(({ segment, label, icon, heading }) => (
            <Fragment key={segment}>
              {heading && <p className="nav-heading">{heading}</p>}
              <a
                className="nav-item"
                href={href([segment])}
                aria-current={segment === current ? 'page' : undefined}
              >
                <Icon name={icon} />
                {label}
              </a>
            </Fragment>
          ))}
        </nav>
        <SidebarFoot />
      </div>
    </aside>
  );
}

function SidebarFoot(): ReactNode {
  const { authEnabled, subject, roles, tenant, clusterAccess } = useAccess().caller;
  const isDark = useStore(theme) === 'dark';
  const version = useHealth().data?.version;
  return (
    <div className="sidebar-foot">
      <a className="nav-item" href={`${BROKER_URL}/docs`} target="_blank" rel="noreferrer">
        <Icon name="book" />
        API reference
      </a>
      <button type="button" className="nav-item" onClick={toggleTheme}>
        <Icon name={isDark ? 'sun' : 'moon'} />
        {isDark ? 'Light theme' : 'Dark theme'}
      </button>
      {authEnabled && (
        <button type="button" className="nav-item" onClick={() => token.set('')}>
          <Icon name="signOut" />
          Sign out
        </button>
      )}
      {authEnabled && (
        <p>
          <Text>{subject ?? 'Signed in'}</Text> · {roles.join(', ') || 'no role'}
          {!clusterAccess && <Text>{`\nTenant ${tenant}`}</Text>}
        </p>
      )}
      <p>
        {location.host}
        {version && ` · v${version}`}
      </p>
    </div>
  );
}
