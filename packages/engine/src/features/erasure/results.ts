// Erases the remembered results that hold an entity's ids, names or reasons. A replica records the results of an entry
// after its effects, so every node erases them when the entry ends.

import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { entityOf } from '../../state/tenancy/owner.ts';
import type { Subject } from '../../tables/result-subjects.ts';

/** The subjects that the current entry has erased. */
export class ErasedSubjects {
  readonly due: Subject[] = [];
}

/** Has the remembered results that mention a partition erased at the end of the entry. */
export function planResultErasure(context: PlanContext, queue: string, partition: string): void {
  const { state, scope } = context;
  context.emit({ kind: 'resultsErased', entity: entityOf(state, scope.tenant, partition), queue });
}

/** Runs at the end of each entry. */
export function eraseDueResults(state: State): void {
  const { due } = state.feature(ErasedSubjects);
  for (let subject = due.pop(); subject !== undefined; subject = due.pop()) {
    state.clientRequests.blank(subject);
    state.mintedRequests.blank(subject);
  }
}
