// Reads the body that sets a quota: its aliases, and the kinds and limits that are not supported.

import { BrokerError, parseTenant, shown, TENANT_BYTES_MAX } from '@queen-ts/protocol';
import type { Quota } from '@queen-ts/protocol';
import { readJsonBody } from '../../http/json-body.ts';
import { DURABLE, QuotaBody, UNSUPPORTED_FIELDS } from './schemas.ts';

/** Queen MQ's kinds of quota. */
const UNSUPPORTED_KINDS = new Set(['kv', 'ephemeral', 'streams']);

/** The tenant and its quota, which is undefined when it limits nothing. Throws BrokerError. */
export function readQuotaBody(bytes: Uint8Array): {
  readonly tenant: string;
  readonly quota: Quota | undefined;
} {
  const body = readJsonBody(QuotaBody, bytes);
  refuseUnsupported(body.kind ?? DURABLE, body);
  const tenant = tenantNamed(oneOf(body, 'tenant', 'tenantId', 'tenant_id'));
  const enabled = body.enabled ?? true;
  const limits = {
    maxQueues: oneOf(body, 'maxQueues', 'max_queues'),
    maxBytes: oneOf(body, 'maxBytes', 'max_bytes'),
    maxMessagesPerSecond: oneOf(body, 'maxMessagesPerSecond', 'max_messages_per_second'),
  };
  const isUnlimited = enabled && Object.values(limits).every((limit) => limit === undefined);
  return { tenant, quota: isUnlimited ? undefined : { enabled, ...limits } };
}

/** The tenant that a request names. Throws `bad_request` when it names none. */
export function tenantNamed(text: string | undefined): string {
  const tenant = parseTenant(text ?? '');
  if (tenant !== undefined) return tenant;
  const message = `tenant is missing or invalid: send a name of 1 to ${TENANT_BYTES_MAX} bytes without control characters`;
  throw new BrokerError('bad_request', message);
}

function refuseUnsupported(kind: string, body: Readonly<Record<string, unknown>>): void {
  if (kind !== DURABLE) {
    const code = UNSUPPORTED_KINDS.has(kind) ? 'not_supported' : 'bad_request';
    const message = `there are no quotas of kind ${shown(kind)}: send "${DURABLE}", or omit kind`;
    throw new BrokerError(code, message);
  }
  const name = UNSUPPORTED_FIELDS.find((field) => (body[field] ?? null) !== null);
  if (name === undefined) return;
  const message = `${name} is not supported: the limits are maxQueues, maxBytes and maxMessagesPerSecond`;
  throw new BrokerError('not_supported', message);
}

/** The value of a field that has several names; undefined for null. Throws when they disagree. */
function oneOf<Body, Name extends keyof Body & string>(
  body: Body,
  ...names: readonly Name[]
): NonNullable<Body[Name]> | undefined {
  const given = names.filter((name) => body[name] !== undefined);
  const values = given.map((name) => body[name]);
  if (new Set(values).size <= 1) return values[0] ?? undefined;
  throw new BrokerError('bad_request', `${given.join(' and ')} differ: send only one of them`);
}
