// Plans KV calls. Every condition is decided on the state before the call; then the operations run in order,
// so a read sees the writes that precede it.

import { utf8Size } from '@queen-ts/base';
import { KV_LIMITS, LOCKS_NAMESPACE, storesValue } from '@queen-ts/protocol';
import type {
  KvConditionalOp,
  KvOp,
  KvOutcome,
  KvResult,
  KvRow,
  Refused,
} from '@queen-ts/protocol';
import { commitAlone } from '../../messaging/transaction/riders.ts';
import type { RiderDecision } from '../../state/feature-types.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { WORK } from '../../state/work.ts';
import type { Cost } from '../../state/work.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import { refuseSuspended } from '../quotas/enforce.ts';
import { admitKvCall, refuseKvGrowth } from '../quotas/feature-limits.ts';
import { namespaceHolder } from '../quotas/holders.ts';
import { refuseDisabled, refuseReserved, refuseUngranted } from './admission.ts';
import { listGrantedPermits } from './granted-permits.ts';
import { KvRows } from './rows.ts';
import type { KvCaller, KvReader } from './rows.ts';
import { KV_HEADER_BYTES } from './state.ts';

type Lost = NonNullable<KvResult['lost']>;

/** One decided operation. */
interface Step {
  readonly growthBytes: number;
  /** 1 when it creates a row, -1 when it deletes one. */
  readonly growthRows?: number;
  /** Set when its condition fails. {@link run} then has no effect. */
  readonly lost?: Lost;
  run(): KvResult;
}

/** Upper bound on the size of a write's effect, excluding its namespace, key and value. */
const ROW_EFFECT_BYTES = 128;

const INTEGER = /^-?\d+(?:\.0+)?$/;

const LOST_TEXT: Readonly<Record<Lost, string>> = {
  exists: 'the key exists',
  absent: 'the key does not exist',
  version: 'the key has another version',
  limit: 'the result would be out of bounds',
  type: 'the value is not an integer',
};

/** Plans a call of the KV routes. */
export function planKv(
  context: PlanContext,
  command: { readonly ops: readonly KvOp[] },
): KvOutcome | Refused {
  const decision = prepareKv(context, command);
  if (decision.kind === 'refused') return decision;
  if (decision.kind === 'prepared') return commitAlone(context, decision);
  const { precondition } = decision;
  return { kind: 'kv', nowUs: context.state.nowUs, results: [], precondition };
}

/** Decides the operations of a call or of a transaction. */
export function prepareKv(
  context: PlanContext,
  { ops }: { readonly ops: readonly KvOp[] },
): RiderDecision<KvOutcome> {
  const refusal = refuseCall(context, ops) ?? admitCall(context, ops);
  if (refusal !== undefined) return refusal;
  const rows = new KvRows(context);
  const steps: Step[] = [];
  for (const [opIndex, op] of ops.entries()) {
    const step = 'required' in op ? decideWrite(context, rows, op) : readStep(context, rows, op);
    if (step.lost !== undefined && 'required' in op && op.required) {
      const precondition = { opIndex, lost: step.lost, row: step.run().rows[0] };
      const message = `the required ${op.op} of ${op.ns}/${op.key} failed: ${LOST_TEXT[step.lost]}`;
      return { kind: 'failed', reason: 'kv_precondition', message, precondition };
    }
    steps.push(step);
  }
  const growthBytes = steps.reduce((sum, step) => sum + step.growthBytes, 0);
  const growthRows = steps.reduce((sum, step) => sum + (step.growthRows ?? 0), 0);
  const overQuota = refuseKvGrowth(context, { rows: growthRows, bytes: growthBytes });
  if (overQuota !== undefined) return overQuota;
  return {
    kind: 'prepared',
    growthBytes,
    growthParts: () =>
      steps.map(({ growthBytes: bytes }, i) => ({
        holder: namespaceHolder(context.scope, ops[i]!.ns),
        bytes,
      })),
    cost: costOf(ops),
    commit() {
      rows.readBytes = 0;
      const results = steps.map((step) => step.run());
      return { kind: 'kv', nowUs: context.state.nowUs, results, precondition: undefined };
    },
  };
}

/**
 * The cost of the operations. Reads add nothing to the entry, and the request limits bound their
 * work.
 */
function costOf(ops: readonly KvOp[]): Cost {
  let bytes = 0;
  for (const op of ops) {
    if (!('required' in op)) continue;
    bytes += ROW_EFFECT_BYTES + utf8Size(op.ns) + utf8Size(op.key);
    if ('value' in op) bytes += utf8Size(op.value);
  }
  return { bytes, work: ops.length * WORK.ROW };
}

function refuseCall(context: PlanContext, ops: readonly KvOp[]): Refused | undefined {
  let valueBytes = 0;
  for (const op of ops) {
    const refusal =
      refuseUngranted(context, op) ??
      refuseReserved(context, op) ??
      (op.op === 'list' ? undefined : refuseDisabled(context)) ??
      (storesValue(op) ? refuseSuspended(context) : undefined);
    if (refusal !== undefined) return refusal;
    if ('value' in op) valueBytes += utf8Size(op.value);
  }
  const { entryBytesMax } = context.limits;
  if (valueBytes <= entryBytesMax) return undefined;
  const message = `the values have ${valueBytes} bytes, and QUEEN_RAFT_ENTRY_MAX_BYTES is ${entryBytesMax}: split the request`;
  return { kind: 'refused', code: 'too_large', message };
}

/** A call with only deletes and checks is not rate-limited. */
function admitCall(context: PlanContext, ops: readonly KvOp[]): Refused | undefined {
  if (ops.some(storesValue)) return admitKvCall(context, 'write');
  return ops.every((op) => 'required' in op) ? undefined : admitKvCall(context, 'read');
}

function decideWrite(context: PlanContext, rows: KvRows, op: KvConditionalOp): Step {
  const key = rows.keyOf(op.ns, op.key);
  const old = rows.get(key);
  const lose = (lost: Lost): Step => ({ growthBytes: 0, lost, run: () => resultOf(old, lost) });
  if (op.expect !== undefined && op.expect !== (old?.version ?? 0)) {
    return lose(old === undefined ? 'absent' : op.expect === 0 ? 'exists' : 'version');
  }
  const growthRows = Number(old === undefined);
  if ('value' in op) {
    const expiresUs = op.keepTtl && old ? old.expiresUs : rows.expiryIn(op.ttlSeconds);
    const put = rows.pendingPut(key, op.value, expiresUs);
    const growthBytes = rows.growthOf(put);
    return { growthBytes, growthRows, run: () => resultOf(rows.put(put)) };
  }
  if (op.op === 'incr') {
    const text = old?.value ?? '0';
    if (!INTEGER.test(text)) return lose('type');
    const sum = Number(text) + op.delta;
    if (!Number.isSafeInteger(Number(text)) || sum < op.min || sum > op.max) return lose('limit');
    const value = String(sum);
    const expiresUs = old === undefined ? rows.expiryIn(op.ttlSeconds) : old.expiresUs;
    const put = rows.pendingPut(key, value, expiresUs);
    return {
      growthBytes: rows.growthOf(put),
      growthRows,
      run: () => resultOf({ ...rows.put(put), value }),
    };
  }
  if (op.op === 'check') {
    return { growthBytes: 0, run: () => resultOf(old && { ...old, value: undefined }) };
  }
  if (old === undefined) return lose('absent');
  return {
    growthBytes: -(ROW_OVERHEAD_BYTES + key.length + KV_HEADER_BYTES + utf8Size(old.value ?? '')),
    growthRows: -1,
    run() {
      rows.delete(key);
      return resultOf(old);
    },
  };
}

/** Decides an operation that has no condition. */
export function readStep(
  { scope }: KvCaller,
  rows: KvReader,
  op: Exclude<KvOp, KvConditionalOp>,
): Step {
  const run = (): KvResult => {
    if (op.op === 'get') return resultOf(rows.get(rows.keyOf(op.ns, op.key)));
    if (op.op === 'list' && op.ns === LOCKS_NAMESPACE && scope.grants !== undefined) {
      return listGrantedPermits(rows, op, scope.grants);
    }
    return op.op === 'getMany' ? getMany(rows, op) : rows.scan(op, KV_LIMITS.readBytes);
  };
  return { growthBytes: 0, run };
}

function getMany(rows: KvReader, { ns, keys }: Extract<KvOp, { op: 'getMany' }>): KvResult {
  const found: KvRow[] = [];
  for (const [i, key] of keys.entries()) {
    if (i > 0 && rows.readBytes >= KV_LIMITS.readBytes) {
      return { lost: undefined, rows: found, truncatedAfter: keys[i - 1] };
    }
    const row = rows.get(rows.keyOf(ns, key));
    if (row !== undefined) found.push({ ...row, key });
  }
  return { lost: undefined, rows: found, truncatedAfter: undefined };
}

function resultOf(row: KvRow | undefined, lost?: Lost): KvResult {
  return { lost, rows: row === undefined ? [] : [row], truncatedAfter: undefined };
}
