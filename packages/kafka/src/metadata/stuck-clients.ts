// Frees a Java client that has come from a cluster with a higher leader epoch. It ignores every leader with a lower one,
// so if its old leader's node id is missing here, it asks for metadata forever and sends nothing that could fail.
// It forgets its epoch when a topic's id differs from that in the response before (`Metadata.updateLatestMetadata`).

import type { ClientConnection, RequestContext } from '../port/route.ts';

/** Such a client asks at least once a second, on any of its connections. */
const REQUESTS = 6;
const GAP_US_MAX = 10_000_000;

const runs = new WeakMap<ClientConnection, { count: number; lastUs: number }>();

/**
 * Counts a Metadata request, and says whether its response should leave out the topics' ids. That happens once in a run
 * of requests. A producer or consumer that is not stuck goes by names until it asks again, but an admin client would
 * show the gap.
 */
export function omitsTopicIds({ connection, clientId, port }: RequestContext): boolean {
  if (connection.software !== 'apache-kafka-java' || /admin/i.test(clientId ?? '')) return false;
  const nowUs = port.clock.monotonicUs();
  const run = runs.get(connection);
  const count = run !== undefined && nowUs - run.lastUs <= GAP_US_MAX ? run.count + 1 : 1;
  runs.set(connection, { count, lastUs: nowUs });
  return count === REQUESTS;
}
