// Checks a pool or an override, and shows the stored one. The same body always gives the same bytes.

import type { PoolView } from '@queen-ts/engine';
import {
  BrokerError,
  patternProblem,
  POOL_LIMITS,
  QUEUE_MODE_GROUP,
  shown,
} from '@queen-ts/protocol';
import type { KeyOverride, PoolDefinition, PoolLimits } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Shown } from '../contract/index.ts';
import { refuseLongNames } from '../control.ts';
import { rateOf } from '../flow-control/flow-control.ts';
import type { Pool, PoolBody, PoolKeyBody } from './schemas.ts';

const bad = (message: string): BrokerError => new BrokerError('bad_request', message);

/** Returns the name, or throws `name_too_long`. */
export function poolName(name: string): string {
  return checkedLength(name, "a pool's name", POOL_LIMITS.nameLengthMax);
}

/** As {@link poolName}, with a key. */
export function poolKey({
  pool,
  key,
}: Record<'pool' | 'key', string>): Record<'pool' | 'key', string> {
  return { key: checkedLength(key, 'a key', POOL_LIMITS.keyLengthMax), pool: poolName(pool) };
}

function checkedLength(name: string, what: string, lengthMax: number): string {
  if (name.length <= lengthMax) return name;
  throw new BrokerError('name_too_long', `${what} may have at most ${lengthMax} characters`);
}

export function noPool(name: string): BrokerError {
  const message = `there is no pool ${shown(name)}: create it with PUT /api/v1/pools/:pool`;
  return new BrokerError('pool_not_found', message);
}

export function definitionOf(name: string, sent: z.infer<typeof PoolBody>): PoolDefinition {
  if ((sent.name ?? name) !== name)
    throw bad(`name must be ${shown(name)}, as in the path, or be left out`);
  const seen = new Set<string>();
  const groups = sent.groups.map(({ queue, group: sentGroup, key }, i) => {
    const group = sentGroup || QUEUE_MODE_GROUP;
    if (!queue.isWellFormed() || !group.isWellFormed())
      throw bad(`groups[${i}] must have names of valid Unicode`);
    refuseLongNames({ queue, group });
    if (seen.size === seen.add(JSON.stringify([queue, group])).size)
      throw bad(`groups[${i}] repeats an earlier group: list each once`);
    return { queue, group, key: key == null ? undefined : patternOf(`groups[${i}].key`, key) };
  });
  return {
    key: patternOf('key', sent.key),
    groups,
    perKey: limitsOf('perKey.', sent.perKey),
    total: limitsOf('total.', sent.total),
  };
}

/** Undefined if the body sets nothing. */
export function overrideOf(sent: z.infer<typeof PoolKeyBody>): KeyOverride | undefined {
  const override = { ...limitsOf('', sent), weight: sent.weight ?? undefined };
  return (override.concurrency ?? override.rate ?? override.weight) === undefined
    ? undefined
    : override;
}

function patternOf(field: string, pattern: string): string {
  const problem = patternProblem(pattern);
  if (problem !== undefined) throw bad(`${field} ${problem}`);
  return pattern;
}

function limitsOf(prefix: string, sent: z.infer<typeof PoolBody>['perKey']): PoolLimits {
  return { concurrency: sent?.concurrency ?? undefined, rate: rateOf(`${prefix}rate`, sent?.rate) };
}

export function limitsBody({ concurrency, rate }: PoolLimits): z.infer<typeof Pool>['total'] {
  return { concurrency: concurrency ?? null, rate: rate ?? null };
}

/** Null for the workers that name no group. */
export function groupBody(group: string): string | null {
  return group === QUEUE_MODE_GROUP ? null : group;
}

export function poolBody({ name, key, groups, perKey, total }: PoolView): Shown<typeof Pool> {
  return {
    name,
    key,
    groups: groups.map((it) => ({
      queue: it.queue,
      group: groupBody(it.group),
      key: it.key ?? null,
    })),
    perKey: limitsBody(perKey),
    total: limitsBody(total),
  };
}
