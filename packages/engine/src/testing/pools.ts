// Checks what a running pool has derived against the leases and the partitions.

import { assert } from '@queen-ts/base';
import { TOTAL } from '../state/pools/keys.ts';
import { PoolMemory } from '../state/pools/memory.ts';
import type { Member, Pool } from '../state/pools/pool.ts';
import { FLOW, KEY, OUTSIDE } from '../state/pools/rows.ts';
import { slotsOf } from '../state/pools/slots.ts';
import type { State } from '../state/state.ts';

/** No slot has leaked, no row is left over, and no flow waits for a key that has room and no timer. */
export function assertPools(state: State): void {
  const pools = [...state.flow.pools.values()] as Pool[];
  const { rowBytes } = state.feature(PoolMemory);
  const bytes = pools.reduce((sum, { keys }) => sum + keys.bytes, 0);
  assert(rowBytes === bytes, () => `the budget counts ${rowBytes} of the pools' ${bytes} bytes`);
  for (const pool of pools) {
    const { rows, flows, slots } = pool.keys;
    const counted = new Map<number, number>([[TOTAL, 0]]);
    for (const member of pool.members) if (member !== undefined) countSlots(state, member, counted);
    assert(
      slots === counted.get(TOTAL),
      () => `a pool counts ${slots} of ${counted.get(TOTAL)} slots`,
    );
    let [flowCount, ready] = [0, 0];
    for (let key = 1; key <= rows.allocator.highWater; key += 1) {
      if (!rows.allocator.isLive(key)) continue;
      const [own, first, dueUs] = [KEY.SLOTS, KEY.FIRST_FLOW, KEY.DUE_US].map((it) =>
        rows.get(key, it),
      );
      assert(
        own === (counted.get(key) ?? 0),
        () => `a key counts ${own} of ${counted.get(key)} slots`,
      );
      assert(own + first! + dueUs! > 0, 'an idle key has a row');
      const isBlocked =
        dueUs! > 0 || pool.keys.freeSlots(key) <= 0 || pool.keys.pauseEndUs(key) === Infinity;
      for (let flow = first!; flow !== 0; flow = flows.get(flow, FLOW.NEXT_OF_KEY)) {
        const isWaiting = flows.get(flow, FLOW.PLACE) === OUTSIDE.WAITING;
        assert(
          !isWaiting || isBlocked || ('reviewFrom' in pool && pool.reviewFrom !== 0),
          'a flow waits for nothing',
        );
        assert(isWaiting || flows.get(flow, FLOW.SIZE) > 0, 'an empty flow is in the order');
        flowCount += 1;
        ready += flows.get(flow, FLOW.SIZE);
      }
    }
    const held = pool.members.reduce(
      (sum, it) => sum + (it ? it.readyCount - it.unplacedCount : 0),
      0,
    );
    assert(
      flowCount === flows.allocator.liveCount && ready === held,
      'the flows of a pool do not add up',
    );
  }
}

function countSlots(state: State, member: Member, counted: Map<number, number>): void {
  const { group } = member;
  const { partitions } = group.queue;
  for (let ordinal = 0; ordinal < partitions.end; ordinal += 1) {
    const row = partitions.row(ordinal);
    const cursorRow = row && state.cursors.find(row, group.number);
    const slots = cursorRow && slotsOf(state, cursorRow);
    if (slots === 0) continue;
    for (const key of new Set([TOTAL, member.keyOf(row, false)]))
      counted.set(key, (counted.get(key) ?? 0) + slots);
  }
}
