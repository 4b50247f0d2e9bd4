// How a feature describes work that the leader does without a request. The scheduler decides when it runs, for whom
// and for how long (ADR 0103), so a feature only plans one item at a time.

import type { PlanContext } from '../plan-context.ts';
import type { State } from '../state.ts';

/** The tenant of work that is not divided by tenants. No real tenant has this name. */
export const ALL_TENANTS = '';

/** What became of an attempt to plan an item. */
export type Progress =
  /** An item is planned, and more may be due. */
  | 'planned'
  /** The same, but the next item must wait for another cycle. */
  | 'paused'
  /** Nothing more is due for this tenant. */
  | 'idle'
  /** Something is due, but cannot be done now. The tenant's work of this kind is tried again after a growing pause. */
  | 'blocked';

/** One tenant's work of one kind. It lasts from turn to turn while that work is due. */
export interface Task {
  readonly tenant: string;
  /** Whether this is the first item of a turn, which should go to the tenant's next queue. */
  readonly isNewTurn: boolean;
  /** For the feature's own use: where it stands, such as the keys of the queue whose turn it is. */
  keys: { readonly from: Uint8Array; readonly toExclusive: Uint8Array } | undefined;
}

/** One kind of work. */
export interface BackgroundWork {
  /** The name of this work in the log and in `doctor`, if it fails. Several kinds may share one. */
  readonly job: string;
  /** The earliest deadline in microseconds of log time, or Infinity. Called very often: keep it O(1). */
  readonly nextUs: (state: State) => number;
  /** How long due work waits to share a cycle before it starts one; 0 if absent. */
  readonly slackUs?: () => number;
  /** How many of its cheapest items fill a cycle; `stepRowsMax` if absent. */
  readonly itemsMax?: number | undefined;
  /**
   * The tenants that have due items. The iterator is read over several cycles, while the state changes. Without it, the
   * work belongs to {@link ALL_TENANTS}.
   */
  readonly dueTenants?: ((state: State) => Iterator<string, unknown>) | undefined;
  /** Plans one item that is due. It is charged for the work that it declares, and for the bytes that it writes. */
  readonly planItem: (context: PlanContext, task: Task) => Progress;
}
