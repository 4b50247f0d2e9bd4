// Finds the topic that a Fetch or a ListOffsets names, or the error code for its partitions.

import type { EngineView, TopicView } from '@queen-ts/engine';
import { topicOf } from '@queen-ts/engine';
import { isGranted } from '@queen-ts/protocol';
import { ERROR } from '../wire/error-codes.ts';

/** The work of looking at a topic or a lane, in the units of a read. */
export const LOOKUP_UNITS = 16;

/** Returns the topic, or an error code. A caller without a grant does not learn whether the topic exists. */
export function lookUpTopic(view: EngineView, name: string): TopicView | number {
  if (!isGranted(view.scope.grants, name)) return ERROR.TOPIC_AUTHORIZATION_FAILED;
  return topicOf(view, name) ?? ERROR.UNKNOWN_TOPIC_OR_PARTITION;
}
