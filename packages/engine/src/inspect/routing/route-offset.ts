// A route's position, in the offsets of one partition of its source.

import { firstBlockFrom, offsetFrom } from '../../state/routing/history.ts';
import { isBehind } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';

/** The first offset that the route has not read. */
export function firstUnrouted(state: State, route: Route, row: number): number {
  const { position } = route;
  const block = isBehind(route) ? firstBlockFrom(state, row, position) : undefined;
  return block === undefined ? state.partitions.tail.get(row) : offsetFrom(block, position);
}
