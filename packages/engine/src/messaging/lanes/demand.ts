// Measures what a push would add to the lanes of its topics, for the check of a quota.

import { LANE_SIZE_MAX, laneNumber, NO_LANE, PUSH_GROUP } from '@queen-ts/protocol';
import { nextLinksSizeMax } from '../../state/block-links.ts';
import type { State } from '../../state/state.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import type { PushPlan } from '../push/push-plan.ts';
import { laneOfGroup } from './lane-writer.ts';

/**
 * An upper bound of the bytes that the plan's current group adds to its lane.
 * @param counted the numbers of the lanes that earlier groups have touched. This group's is added.
 */
export function laneDemandOf({ lanes }: State, plan: PushPlan, counted: Set<number>): number {
  const lane = laneOfGroup(plan);
  if (lane === NO_LANE) return 0;
  const { command, group, count } = plan;
  const queue = plan.queues[plan.queuePosition]!.number;
  const runBytes = command.lanes === undefined ? 0 : count * LANE_SIZE_MAX.RUN;
  const bytes =
    LANE_SIZE_MAX.POINTER + command.groupColumns[group + PUSH_GROUP.NAME_LENGTH]! + runBytes;
  if (counted.has(laneNumber(queue, lane))) return bytes;
  counted.add(laneNumber(queue, lane));
  const row = lanes.rowOf(queue, lane);
  const linkBytes = row === 0 ? 0 : nextLinksSizeMax(lanes.blocks, row);
  return bytes + LANE_SIZE_MAX.HEADER + linkBytes + (row === 0 ? OBJECT_BYTES.LANE : 0);
}
