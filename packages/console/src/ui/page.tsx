// The parts that a page is laid out with.

import { Fragment, useEffect } from 'react';
import type { ReactNode } from 'react';
import { withVisibleControls } from '../text/format.ts';
import { Showing } from './shown.tsx';
import type { Shown } from './shown.tsx';
import { Text } from './values.tsx';

/** A link with its text. */
export interface Destination {
  readonly label: string;
  readonly href: string;
}

interface PageProps {
  readonly title: string;
  readonly subtitle?: ReactNode;
  /** The pages above this one. */
  readonly crumbs?: readonly Destination[];
  readonly actions?: ReactNode;
  /** What all of its actions apply to. */
  readonly shows?: Shown | undefined;
  readonly children: ReactNode;
}

/** A page with its heading. Sets the title of the browser tab. */
export function Page({ title, subtitle, crumbs, actions, shows, children }: PageProps): ReactNode {
  useEffect(() => {
    document.title = `${withVisibleControls(title)} · Queen TS`;
  }, [title]);
  return (
    <div className="page">
      <header className="page-head">
        <div>
          {crumbs && (
            <nav className="crumbs" aria-label="Breadcrumb">
              {crumbs.map(({ label, href }) => (
                <a key={href} href={href}>
                  <Text>{label}</Text>
                </a>
              ))}
            </nav>
          )}
          <h1>
            <Text>{title}</Text>
          </h1>
          {subtitle && <p className="muted">{subtitle}</p>}
        </div>
        {actions && (
          <div className="row">
            <Showing {...shows}>{actions}</Showing>
          </div>
        )}
      </header>
      <Showing {...shows}>{children}</Showing>
    </div>
  );
}

interface CardProps {
  readonly title?: string;
  readonly tools?: ReactNode;
  readonly children: ReactNode;
}

/** A box. Its content reaches the edges, as tables need; other content goes into a `card-body`. */
export function Card({ title, tools, children }: CardProps): ReactNode {
  return (
    <section className="card" aria-label={title}>
      {(title ?? tools) && (
        <header className="card-head">
          {title && <h2>{title}</h2>}
          {tools && <div className="row">{tools}</div>}
        </header>
      )}
      {children}
    </section>
  );
}

/** The row of key figures at the top of a page. Its children are {@link Stat}s. */
export function Stats({ children }: { readonly children: ReactNode }): ReactNode {
  return <dl className="card stats">{children}</dl>;
}

/** One key figure. */
export function Stat(props: {
  readonly label: string;
  readonly note?: ReactNode;
  readonly children: ReactNode;
}): ReactNode {
  return (
    <div role="group" aria-label={props.label}>
      <dt>{props.label}</dt>
      <dd>
        {props.children}
        {props.note && <small>{props.note}</small>}
      </dd>
    </div>
  );
}

/** Labelled values. One that is undefined, null or false is left out. */
export function Facts({ of }: { readonly of: Readonly<Record<string, ReactNode>> }): ReactNode {
  const given = Object.entries(of).filter(([, value]) => (value ?? false) !== false);
  return (
    <dl className="facts">
      {given.map(([label, value]) => (
        <Fragment key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

/** Links to the variants of a view, drawn as tabs or as a segmented control. */
export function Switcher(props: {
  readonly look: 'tabs' | 'segments';
  readonly label: string;
  readonly current: string;
  readonly choices: readonly Destination[];
}): ReactNode {
  return (
    <nav className={props.look} aria-label={props.label}>
      {props.choices.map(({ label, href }) => (
        <a key={label} href={href} aria-current={label === props.current ? 'true' : undefined}>
          {label}
        </a>
      ))}
    </nav>
  );
}
