// A full budget does not stop the workers that would empty it. That they finish the backlog is part of liveness.

import type { Outcome } from '@queen-ts/protocol';
import type { Invariant } from './invariant.ts';

export class Backlog implements Invariant {
  readonly name = 'a backlog can be worked off while a budget is full';

  backlogWorked(outcome: Outcome): string | undefined {
    return outcome.kind === 'refused' && outcome.code === 'state_full'
      ? `a worker with short results is refused: ${outcome.message}`
      : undefined;
  }
}
