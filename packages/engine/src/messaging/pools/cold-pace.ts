// Keeps the flows of a cold backlog close together in the segments (ADR 0106). The partitions of many keys share each
// page. With equal turns their flows drift apart, until every key reads every page by itself. So a turn costs more
// the further ahead the flow's next partition is, and less if that is behind, within a bounded debt.

import type { Member } from '../../state/pools/pool.ts';
import { FLOW } from '../../state/pools/rows.ts';

/** Fewer flows drift apart by little, and keep exact turns. */
const FLOWS_MIN = 8;

/** The median of so many next partitions stands for the position of all flows. */
const SAMPLES = 5;

/** A flow that is more ordinals per flow away from that position shares no pages with the others. */
const NEAR = 16;

/** The most turns that a flow may be ahead of its share or behind it. */
const DEBT_MAX = 64;

/** Each turn forgives this part of a debt, or chance alone would reach the limit. A share is then off by at most an eighth. */
const FORGIVEN = 1 / 512;

/** The weight of one turn in the mean distance. */
const SMOOTHING = 1 / 256;

/** Charges a flow for the cold partition that it has taken. Returns the cost in turns, which is 1 on average. */
export function chargeColdTurn(member: Member, flow: number): number {
  const { order } = member;
  const { flows } = member.pool.keys;
  if (order.size < FLOWS_MIN || flows.get(flow, FLOW.SIZE) === 0) return 1;
  const heads = order.some(SAMPLES).map((it) => member.nextOf(it));
  const distance = member.nextOf(flow) - heads.sort((a, b) => a - b)[SAMPLES >> 1]!;
  if (Math.abs(distance) > NEAR * order.size) return 1;
  const ahead = Math.max(0, distance);
  const mean = member.coldDistance || order.size;
  member.coldDistance = Math.max(1, mean + (ahead - mean) * SMOOTHING);
  const before = flows.get(flow, FLOW.DEBT) * (1 - FORGIVEN);
  const wanted = Math.min(ahead / mean, NEAR);
  const debt = Math.max(-DEBT_MAX, Math.min(DEBT_MAX, before + 1 - wanted));
  flows.set(flow, FLOW.DEBT, debt);
  return before + 1 - debt;
}
