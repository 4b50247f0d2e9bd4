// Keeps a page that throws from taking the navigation with it.

import { Component } from 'react';
import type { ReactNode } from 'react';
import { Page } from '../ui/page.tsx';
import { Failure } from '../ui/states.tsx';

/** Shows the error in place of its children. Give it a new `key` to try again. */
export class CrashGuard extends Component<{ children: ReactNode }, { error?: Error }> {
  override state: { error?: Error } = {};

  static getDerivedStateFromError(error: Error): { error: Error } {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    if (error === undefined) return this.props.children;
    return (
      <Page title="This page failed" subtitle="If the node was upgraded, reload the console.">
        <Failure title="Unexpected error" error={error} />
      </Page>
    );
  }
}
