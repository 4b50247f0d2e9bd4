// Refuses a join, subscription or sync that is too large before its contents are decoded, or sent to the leader.

import { KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import { reserveOrRefuse, UNCOUNTED_BYTES } from '../port/held-memory.ts';
import type { RequestContext } from '../port/route.ts';
import type { JOIN_GROUP, SYNC_GROUP } from '../wire/apis/membership.ts';
import { ELEMENT_BYTES } from '../wire/decode.ts';
import type { Decoded } from '../wire/schema.ts';
import { topicCountOf } from './consumer-protocol.ts';
import { refusalOf } from './coordinator.ts';

const { groupBytesMax, protocolsMax, topicsMax } = KAFKA_GROUP_LIMITS;

/** Throws the refusal of a join, or takes the memory for its decoded topics. */
export function admitJoin(
  { groupId, protocolType, protocols }: Decoded<typeof JOIN_GROUP.request>,
  context: RequestContext,
): void {
  if (protocols.length > protocolsMax) {
    refuse(
      context,
      groupId,
      `a member may offer ${protocolsMax} protocols: configure fewer assignors`,
    );
  }
  const bytes = protocols.reduce((sum, it) => sum + it.metadata.length, 0);
  const count = protocols.reduce((sum, it) => sum + topicCountOf(protocolType, it.metadata), 0);
  if (bytes > groupBytesMax || count > topicsMax) {
    refuse(
      context,
      groupId,
      `the protocols of a member may together list ${topicsMax} topics in ${groupBytesMax} bytes: use fewer topics or assignors`,
    );
  }
  const heldBytes = 2 * bytes + count * ELEMENT_BYTES.OTHER - UNCOUNTED_BYTES;
  if (heldBytes > 0) reserveOrRefuse(context, heldBytes);
}

/** Throws the refusal of the topics that a heartbeat names, or that its pattern matches. */
export function admitTopics(
  context: RequestContext,
  group: string,
  names: readonly string[],
): void {
  if (names.length <= topicsMax && names.reduce((sum, it) => sum + it.length, 0) <= groupBytesMax)
    return;
  refuse(
    context,
    group,
    `a member may subscribe to ${topicsMax} topics in ${groupBytesMax} bytes: use fewer topics`,
  );
}

/** Throws the refusal of a sync. */
export function admitSync(
  { groupId, assignments }: Decoded<typeof SYNC_GROUP.request>,
  context: RequestContext,
): void {
  if (assignments.reduce((sum, it) => sum + it.assignment.length, 0) <= groupBytesMax) return;
  refuse(
    context,
    groupId,
    `the assignments of a Kafka group may take ${groupBytesMax} bytes: use fewer members or topics`,
  );
}

function refuse(context: RequestContext, group: string, message: string): never {
  throw refusalOf(context, group, { code: 'quota_exceeded', message });
}
