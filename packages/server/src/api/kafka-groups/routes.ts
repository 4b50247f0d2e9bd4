// Routes that show the consumer groups of the Kafka port.

import { BAD_QUERY, READ_ERRORS, textFilter } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { PAGE } from '../timers/routes.ts';
import { listKafkaGroups, showKafkaGroup } from './kafka-groups.ts';
import { KafkaGroupDetail, KafkaGroupList, SCHEMAS } from './schemas.ts';

const PATH = '/api/v1/kafka/groups';
const READ = {
  scope: 'tenant',
  section: 'Consumer groups',
  method: 'GET',
  role: 'read-only',
} as const;

const ROW = {
  group: 'billing',
  type: 'classic',
  state: 'Stable',
  generation: 3,
  protocolType: 'consumer',
  protocol: 'range',
  memberCount: 1,
  lag: 2,
  topics: [{ queue: 'orders', lag: 2 }],
};
const memberId = 'billing-5f0c2a9e-7b1d-4c3a-9e21-0d6b8f4a7c15';
const DETAIL = {
  ...ROW,
  members: [{ memberId, instanceId: null, clientId: 'billing', clientHost: '/10.0.0.7' }],
  partitions: [{ queue: 'orders', partition: 0, offset: 40, endOffset: 42, lag: 2, memberId }],
  truncated: false,
};

const ROUTES: readonly RouteRecord[] = [
  {
    ...READ,
    path: PATH,
    id: 'listKafkaGroups',
    summary: 'Lists the Kafka consumer groups with their lag.',
    description: 'They are separate from the groups of workers, even under one name.',
    query: [
      textFilter('queue', 'Only the groups that read this topic, and only their lag in it.'),
      ...PAGE,
    ],
    responses: {
      200: {
        description: 'A page of groups.',
        schema: KafkaGroupList,
        example: { groups: [ROW], truncated: false, nextAfter: null },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listKafkaGroups(edge, exchange),
  },
  {
    ...READ,
    path: `${PATH}/:group`,
    id: 'showKafkaGroup',
    summary: 'Shows a Kafka consumer group with its members and partitions.',
    responses: { 200: { description: 'The group.', schema: KafkaGroupDetail, example: DETAIL } },
    errors: [...READ_ERRORS, 'kafka_group_not_found'],
    handler: (edge) => (exchange) => showKafkaGroup(edge, exchange),
  },
];

export const KAFKA_GROUPS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
