// Reads the body that sets a quota: its aliases, its kind, and the limits of that kind.

import { BrokerError, parseTenant, shown, TENANT_BYTES_MAX } from '@queen-ts/protocol';
import type { CommandOf } from '@queen-ts/protocol';
import type { z } from 'zod';
import { DURABLE, LIMITS_OF } from './schemas.ts';
import type { QuotaBody, QuotaKind } from './schemas.ts';

/** The command; its quota is undefined when it limits nothing. Throws BrokerError. */
export function quotaCommandOf(
  body: z.infer<typeof QuotaBody>,
): CommandOf<'setQuota' | 'setFeatureQuota'> {
  const kind = kindNamed(body.kind ?? DURABLE);
  const tenant = tenantNamed(oneOf(body, 'tenant', 'tenantId', 'tenant_id'));
  const enabled = body.enabled ?? true;
  const maxBytes = oneOf(body, 'maxBytes', 'max_bytes');
  const ofQueues = {
    maxQueues: oneOf(body, 'maxQueues', 'max_queues'),
    maxBytes,
    maxMessagesPerSecond: oneOf(body, 'maxMessagesPerSecond', 'max_messages_per_second'),
  };
  const ofFeatures = {
    maxRows: oneOf(body, 'maxRows', 'max_rows'),
    maxBytes,
    maxTimers: oneOf(body, 'maxTimers', 'max_timers'),
    maxTimerHorizonSeconds: oneOf(body, 'maxTimerHorizonSeconds', 'max_timer_horizon_seconds'),
    maxReadsPerSecond: oneOf(body, 'maxReadsPerSecond', 'max_reads_per_second'),
    maxWritesPerSecond: oneOf(body, 'maxWritesPerSecond', 'max_writes_per_second'),
    maxQueries: oneOf(body, 'maxQueries', 'max_queries'),
  };
  const given = Object.entries({ ...ofQueues, ...ofFeatures }).filter(
    ([, limit]) => limit !== undefined,
  );
  for (const [name] of given) refuseForeignLimit(kind, name);
  const isUnlimited = enabled && given.length === 0;
  if (kind === DURABLE) {
    return { kind: 'setQuota', tenant, quota: isUnlimited ? undefined : { enabled, ...ofQueues } };
  }
  const quota = isUnlimited ? undefined : { enabled, ...ofFeatures };
  return { kind: 'setFeatureQuota', tenant, feature: kind, quota };
}

/** The tenant that a request names. Throws `bad_request` when it names none. */
export function tenantNamed(text: string | undefined): string {
  const tenant = parseTenant(text ?? '');
  if (tenant !== undefined) return tenant;
  const message = `tenant is missing or invalid: send a name of 1 to ${TENANT_BYTES_MAX} bytes without control characters`;
  throw new BrokerError('bad_request', message);
}

function kindNamed(text: string): QuotaKind {
  if (Object.hasOwn(LIMITS_OF, text)) return text as QuotaKind;
  // Queen MQ has that kind.
  const code = text === 'ephemeral' ? 'not_supported' : 'bad_request';
  throw new BrokerError(
    code,
    `there are no quotas of kind ${shown(text)}: send "${DURABLE}", "kv" or "streams"`,
  );
}

function refuseForeignLimit(kind: QuotaKind, name: string): void {
  const kinds = Object.entries<readonly string[]>(LIMITS_OF)
    .filter(([, names]) => names.includes(name))
    .map(([it]) => it);
  if (kinds.includes(kind)) return;
  const message = `a quota of kind "${kind}" has no ${name}: send it in a request with "kind":"${kinds[0]}"`;
  throw new BrokerError('bad_request', message);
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
