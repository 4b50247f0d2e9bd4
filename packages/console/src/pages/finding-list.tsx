// A list of things that need attention.

import type { ReactNode } from 'react';
import { Notice } from '../ui/states.tsx';
import { NameLink, Text } from '../ui/values.tsx';

/** One problem. */
export interface Finding {
  readonly tone: 'warning' | 'bad';
  readonly title: string;
  /** What it concerns; the text of the link. */
  readonly subject: string;
  readonly href: string;
  readonly detail: string;
}

/** The findings, for the inside of a card. */
export function FindingList({ findings }: { readonly findings: readonly Finding[] }): ReactNode {
  return (
    <div className="findings" role="list">
      {findings.map(({ tone, title, subject, href, detail }) => (
        <Notice
          key={`${title} ${subject}`}
          role="listitem"
          tone={tone}
          title={
            <>
              {title}: <NameLink href={href}>{subject}</NameLink>
            </>
          }
        >
          <Text>{detail}</Text>
        </Notice>
      ))}
    </div>
  );
}
