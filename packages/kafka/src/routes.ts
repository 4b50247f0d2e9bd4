// The API table. ApiVersions offers exactly these APIs, besides itself and the SASL calls.

import { ACL_ROUTES } from './admin/acls.ts';
import { CONFIG_ROUTES } from './admin/configs.ts';
import { TOPIC_ROUTES } from './admin/topics.ts';
import { DELETE_RECORDS_ROUTE } from './fetch/delete-records.ts';
import { FETCH_ROUTE } from './fetch/fetch.ts';
import { OFFSET_FOR_LEADER_EPOCH_ROUTE } from './fetch/leader-epochs.ts';
import { LIST_OFFSETS_ROUTE } from './fetch/list-offsets.ts';
import { GROUP_ADMIN_ROUTES } from './groups/admin.ts';
import { membershipRoutes } from './groups/membership.ts';
import { OFFSET_ROUTES } from './groups/offsets.ts';
import { DESCRIBE_CLUSTER_ROUTE } from './metadata/describe-cluster.ts';
import { METADATA_ROUTE } from './metadata/metadata.ts';
import type { Port, Route } from './port/route.ts';
import { produceRoutes } from './produce/routes.ts';
import { TRANSACTION_ROUTES } from './transactions/routes.ts';

/** Each entry creates the routes of one area, and the state that they share on one node. */
const AREAS: readonly ((port: Port) => readonly Route[])[] = [
  // Reading
  () => [FETCH_ROUTE, LIST_OFFSETS_ROUTE, OFFSET_FOR_LEADER_EPOCH_ROUTE, DELETE_RECORDS_ROUTE],
  // Cluster and topics
  () => [METADATA_ROUTE, DESCRIBE_CLUSTER_ROUTE, ...TOPIC_ROUTES, ...CONFIG_ROUTES, ...ACL_ROUTES],
  // Groups
  (port) => [...membershipRoutes(port), ...OFFSET_ROUTES, ...GROUP_ADMIN_ROUTES],
  produceRoutes,
  () => TRANSACTION_ROUTES,
];

/** The routes of one node. */
export function routesOf(port: Port): readonly Route[] {
  return AREAS.flatMap((create) => create(port));
}
