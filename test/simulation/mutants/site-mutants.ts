// Planted bugs of the standby.

import { LocalBroker, Mirror } from '@queen-ts/cluster';
import type { Mutant } from './mutant.ts';
import { replaceMethod } from './mutant.ts';

export const SITE_MUTANTS: readonly Mutant[] = [
  {
    name: 'mirror-resets-readers',
    what: 'a mirror that is behind takes a position that it does not know for a lost one',
    profile: 'sites',
    install: () =>
      replaceMethod(LocalBroker.prototype, 'read', (read) => {
        return function (this: LocalBroker, start, options) {
          return read.call(this, (view) => start(Object.assign(view, { isCopy: false })), options);
        };
      }),
  },
  {
    name: 'promotion-hides-cut',
    what: 'a promotion claims entries of the source that it does not have',
    profile: 'sites',
    install: () =>
      replaceMethod(Mirror.prototype, 'promotion', (promotion) => {
        return function (this: Mirror) {
          const start = promotion.call(this);
          return start && { ...start, forkIndex: start.forkIndex + 1000 };
        };
      }),
  },
  {
    name: 'mirror-overstates-copy',
    what: 'a mirror reports that it has a second more of the source than it has',
    profile: 'sites',
    install: () =>
      replaceMethod(Mirror.prototype, 'confirm', (confirm) => {
        return function (this: Mirror, untilUs) {
          confirm.call(this, untilUs + 1_000_000);
        };
      }),
  },
];
