// DescribeCluster, and the description of the cluster that Metadata shares.

import { failure } from '../port/errors.ts';
import type { KafkaBroker } from '../port/members.ts';
import { route } from '../port/route.ts';
import type { Port, Route } from '../port/route.ts';
import { DESCRIBE_CLUSTER } from '../wire/apis/cluster.ts';
import { ERROR } from '../wire/error-codes.ts';

/** The other type of endpoint is that of KRaft controllers. */
const BROKER_ENDPOINTS = 1;

/** The brokers, the cluster id and a controller. */
export interface ClusterDescription {
  readonly brokers: readonly KafkaBroker[];
  readonly clusterId: string;
  readonly controllerId: number;
}

/** Any member serves admin calls, so the controller is the Raft leader only if that is listed. */
export function describeCluster(port: Port): ClusterDescription {
  const brokers = port.members.live();
  const { clusterId, leaderId } = port.view();
  const controller = brokers.find(({ nodeId }) => nodeId === leaderId) ?? brokers[0]!;
  return { brokers, clusterId, controllerId: controller.nodeId };
}

/** The route of DescribeCluster. */
export const DESCRIBE_CLUSTER_ROUTE: Route = route({
  api: DESCRIBE_CLUSTER,
  roles: ['write-only', 'read-only'],
  family: 'admin',
  async handle({ endpointType }, { port }) {
    if (endpointType !== BROKER_ENDPOINTS) {
      return failure(ERROR.MISMATCHED_ENDPOINT_TYPE, 'this cluster has only broker endpoints');
    }
    await port.members.findNew();
    const { brokers, ...cluster } = describeCluster(port);
    return { ...cluster, brokers: brokers.map((it) => ({ ...it, brokerId: it.nodeId })) };
  },
  refuse(_request, failed) {
    const isForbidden = failed.errorCode === ERROR.TOPIC_AUTHORIZATION_FAILED;
    return isForbidden ? { ...failed, errorCode: ERROR.CLUSTER_AUTHORIZATION_FAILED } : failed;
  },
});
