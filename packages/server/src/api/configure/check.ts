// POST /api/v1/configure/check: runs the checks of the configuring routes on their bodies. It changes nothing.

import {
  checkConnections,
  encryptionMustStay,
  popOptionsProblem,
  refuseLaneCount,
  turnsEncryptionOff,
} from '@queen-ts/engine';
import {
  bodyObject,
  BrokerError,
  CONFIGURED_QUEUE_DEFAULTS,
  DEFAULT_TENANT,
  FieldNames,
  Findings,
  NAME_BUDGET_BYTES,
  parseConfigure,
  parseEphemeralConfigure,
  readWhere,
  requiredText,
  ROUTE_LIMITS,
  whereText,
} from '@queen-ts/protocol';
import type { ConfigureCommand } from '@queen-ts/protocol';
import { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, refuseLongNames } from '../control.ts';
import { Where } from '../fields.ts';
import { limitsOf } from '../flow-control/flow-control.ts';
import { LimitsBody } from '../flow-control/schemas.ts';
import { checkKey } from '../keys/keys.ts';
import { definitionOf, overrideOf, poolName } from '../pools/definition.ts';
import { PoolBody, PoolKeyBody } from '../pools/schemas.ts';
import { ModeBody } from '../pop-mode/schemas.ts';
import { quotaCommandOf } from '../quotas/quota-body.ts';
import { QuotaBody } from '../quotas/schemas.ts';
import { checkedName } from '../schedules/reads.ts';
import { readDefinition } from '../schedules/writes.ts';
import { refuseUnconfirmedCleanup } from './cleanup-guard.ts';
import { readKafkaConfigs } from './kafka-configs.ts';
import { refuseEncryptionWithoutKey } from './missing-key.ts';

const bodyOf = (route: string) => z.unknown().optional().describe(`A body of \`${route}\`.`);

const Name = z.string().max(NAME_BUDGET_BYTES);

const Connections = z.array(
  z.object({
    queue: Name,
    from: z
      .array(z.object({ queue: Name, where: Where }))
      .max(ROUTE_LIMITS.sourcesMax)
      .optional(),
    deadLetterNoticeQueue: Name.optional(),
    partitionBy: z.string().optional(),
    options: z.record(z.string(), z.unknown()).optional().describe('The options that change.'),
    group: Name.optional().describe('A filtered group of the queue. `from` has its filter.'),
  }),
);

export const CheckBody = z.object({
  configure: bodyOf('POST /configure'),
  kafkaConfigs: bodyOf('PUT …/kafka-configs'),
  mode: bodyOf('PUT …/mode'),
  limits: bodyOf('PUT …/limits'),
  schedule: bodyOf('PUT /schedules/{name}'),
  ephemeral: bodyOf('POST /ephemeral/configure'),
  quota: bodyOf('POST /resources/quota'),
  key: bodyOf('POST /api/cp/keys'),
  pool: bodyOf('PUT /pools/{name}'),
  poolKey: bodyOf('PUT /pools/{name}/keys/{key}'),
  where: Where,
  connections: Connections.optional().describe(
    'All sources and the notice queue of several queues, in the order in which they would be configured.',
  ),
  name: z.string().optional().describe('The name of the group, schedule or pool.'),
  queue: z.string().optional().describe('The queue of the group.'),
});

export const CheckResult = z.object({
  valid: z.literal(true),
  where: z.string().optional().describe('The normal form of `where`.'),
  queueExists: z.boolean().optional().describe('Only for `configure`.'),
});

const BODIES = [
  'configure',
  'kafkaConfigs',
  'mode',
  'limits',
  'schedule',
  'ephemeral',
  'quota',
  'key',
  'where',
  'connections',
  'pool',
  'poolKey',
] as const;
const FIELDS = new FieldNames(CheckBody.keyof().options);

/** Throws the error with which the route of a body would refuse it. */
export async function checkConfiguration({
  edge,
  exchange,
  body,
}: Call<unknown, unknown, Uint8Array>): Promise<Shown<typeof CheckResult>> {
  const sent = bodyObject(body, FIELDS);
  const text = (field: 'name' | 'queue'): string => requiredText(sent.get(field), field, Infinity);
  const bodies = BODIES.map((field) => {
    const it = sent.source(field);
    return it && it.scanner.bytes.subarray(it.start, it.scanner.skipValue(it.start));
  });
  const [
    configure,
    kafkaConfigs,
    mode,
    limits,
    schedule,
    ephemeral,
    quota,
    key,
    filter,
    connections,
    pool,
    poolKey,
  ] = bodies;
  if (!bodies.some(Boolean))
    throw new BrokerError(
      'bad_request',
      `there is nothing to check: send one of ${BODIES.join(', ')}`,
    );
  const queueExists = configure && (await checkQueue(edge, configure));
  if (kafkaConfigs) readKafkaConfigs(kafkaConfigs);
  if (mode ?? limits) refuseLongNames({ queue: text('queue'), group: text('name') });
  if (mode) checkMode(mode);
  if (limits) limitsOf(readJsonBody(LimitsBody, limits));
  if (schedule) {
    readDefinition(edge, exchange, schedule, checkedName(text('name')));
  }
  const declaration = ephemeral && parseEphemeralConfigure(ephemeral);
  if (declaration && 'kind' in declaration)
    throw new BrokerError(declaration.code, declaration.message);
  if (pool) definitionOf(poolName(text('name')), readJsonBody(PoolBody, pool));
  if (poolKey) overrideOf(readJsonBody(PoolKeyBody, poolKey));
  if (quota) quotaCommandOf(readJsonBody(QuotaBody, quota));
  if (key) await checkKey(edge, exchange, key);
  if (connections) await checkSeries(edge, connections);
  const where = filter && whereText(readWhere(readJsonBody(Where, filter)));
  return { valid: true, queueExists, where };
}

function commandOf(edge: Edge, body: Uint8Array): ConfigureCommand {
  const command = parseConfigure(
    body,
    { mintIds: (count) => edge.ids.mint(count), tenant: DEFAULT_TENANT },
    new Findings(),
  );
  if (command.kind === 'refused') throw new BrokerError(command.code, command.message);
  return command;
}

/** Returns whether the queue exists. */
async function checkQueue(edge: Edge, body: Uint8Array): Promise<boolean> {
  const command = commandOf(edge, body);
  const { queue, options } = command;
  const before = await readState(edge, function* (view) {
    if (view.spend(1)) yield;
    return view.queueNamed(queue)?.options;
  });
  const refusal =
    edge.config.forbidsEncryptionOff && turnsEncryptionOff(before, command)
      ? encryptionMustStay(queue)
      : options.kafkaPartitions &&
        refuseLaneCount(queue, before?.kafkaPartitions ?? 0, options.kafkaPartitions);
  if (refusal) throw new BrokerError(refusal.code, refusal.message);
  refuseEncryptionWithoutKey(edge, command);
  await refuseUnconfirmedCleanup(edge, command, body);
  return before !== undefined;
}

async function checkSeries(edge: Edge, body: Uint8Array): Promise<void> {
  const changes = readJsonBody(Connections, body).map(
    ({ queue, group, from = [], partitionBy = 'same', options, deadLetterNoticeQueue }) => ({
      queue,
      group,
      partitionBy,
      options: options
        ? commandOf(edge, Buffer.from(JSON.stringify({ queue, options }))).options
        : {},
      sources: from.map((it) => ({
        name: it.queue,
        where: JSON.stringify(readWhere(it.where ?? null)),
      })),
      noticeQueue: deadLetterNoticeQueue || undefined,
    }),
  );
  const refusal = await readState(edge, (view) => checkConnections(view, changes), 'leader');
  if (refusal) throw new BrokerError(refusal.code, refusal.message);
}

function checkMode(body: Uint8Array): void {
  const set = Object.entries(readJsonBody(ModeBody, body).options ?? {}).filter(
    ([, value]) => value != null,
  );
  const problem = popOptionsProblem(Object.fromEntries(set), CONFIGURED_QUEUE_DEFAULTS);
  if (problem !== undefined) throw new BrokerError('bad_request', problem);
}
