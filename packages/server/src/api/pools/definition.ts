// Reads the body of a pool or of an override, and shows the stored one. The same body always gives the same bytes.

import type { PoolView } from '@queen-ts/engine';
import { BrokerError, patternProblem, QUEUE_MODE_GROUP, shown } from '@queen-ts/protocol';
import type { KeyOverride, PoolDefinition, PoolLimits } from '@queen-ts/protocol';
import type { z } from 'zod';
import { readJsonBody } from '../../http/body/json-body.ts';
import { refuseLongNames } from '../control.ts';
import { rateOf } from '../flow-control/flow-control.ts';
import { PoolBody, PoolKeyBody } from './schemas.ts';

const bad = (message: string): BrokerError => new BrokerError('bad_request', message);

export function readDefinition(name: string, body: Uint8Array): PoolDefinition {
  const sent = readJsonBody(PoolBody, body);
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
export function readOverride(body: Uint8Array): KeyOverride | undefined {
  const sent = readJsonBody(PoolKeyBody, body);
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

export function limitsBody({ concurrency, rate }: PoolLimits): object {
  return { concurrency: concurrency ?? null, rate: rate ?? null };
}

/** Null for the workers that name no group. */
export function groupBody(group: string): string | null {
  return group === QUEUE_MODE_GROUP ? null : group;
}

export function poolBody({ name, key, groups, perKey, total }: PoolView): object {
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
