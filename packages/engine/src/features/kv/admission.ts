// The checks that refuse a whole KV or lock call: the operator's switch, the caller's grants and the reserved namespace.

import { isGranted, JOBS_NAMESPACE, LOCKS_NAMESPACE, storesValue } from '@queen-ts/protocol';
import type { KvOp, Refused } from '@queen-ts/protocol';
import { unadoptedJob } from '../../migrations/job-adoption/index.ts';
import { StateSwitches } from '../state-switches/feature.ts';
import type { KvCaller } from './rows.ts';

/** Refuses everything while KV is switched off. */
export function refuseDisabled({ state }: KvCaller): Refused | undefined {
  if (state.feature(StateSwitches).kv) return undefined;
  const message =
    'an operator has switched KV and locks off: POST /api/v1/system/kv-timers switches them on';
  return { kind: 'refused', code: 'kv_disabled', message };
}

/** Refuses a lock that no grant covers. */
export function refuseUngrantedLock({ scope }: KvCaller, name: string): Refused | undefined {
  return isGranted(scope.grants, name) ? undefined : forbidden(`lock ${JSON.stringify(name)}`);
}

/** Refuses an operation unless a grant covers its namespace or, for the rows of permits, its locks. */
export function refuseUngranted(context: KvCaller, op: KvOp): Refused | undefined {
  const { grants } = context.scope;
  if (grants === undefined) return undefined;
  if (op.ns !== LOCKS_NAMESPACE) {
    return isGranted(grants, op.ns) ? undefined : forbidden(`KV namespace "${op.ns}"`);
  }
  // A listing is always allowed, because it omits the locks that are not granted.
  if (op.op === 'list') return undefined;
  if ('prefix' in op && !op.prefix.includes('#')) {
    const wildcards = grants.filter((grant) => grant.endsWith('*'));
    if (isGranted(wildcards, op.prefix)) return undefined;
    return forbidden(`all locks that start with ${JSON.stringify(op.prefix)}`);
  }
  const keys = 'keys' in op ? op.keys : ['prefix' in op ? op.prefix : op.key];
  const name = keys.map((key) => key.split('#')[0]!).find((it) => !isGranted(grants, it));
  return name === undefined ? undefined : refuseUngrantedLock(context, name);
}

function forbidden(what: string): Refused {
  return { kind: 'refused', code: 'forbidden', message: `the token has no grant for ${what}` };
}

/** Refuses a write to the namespace of jobs, whose rows the leader adopts as jobs. A row that is no record may be deleted. */
export function refuseReserved({ scope }: KvCaller, op: KvOp): Refused | undefined {
  if (op.ns !== JOBS_NAMESPACE) return undefined;
  // Another part of the same transaction could adopt the row first.
  const deletesRecord = op.op === 'delete' && unadoptedJob(scope, op.key) !== undefined;
  if (!storesValue(op) && !deletesRecord) return undefined;
  const message = `the namespace ${JOBS_NAMESPACE} is reserved: use the routes under /api/v1/jobs for a job, or another namespace for a value`;
  return { kind: 'refused', code: 'kv_bad_request', message };
}
