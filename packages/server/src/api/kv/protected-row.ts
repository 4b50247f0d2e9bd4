// The planned size of the cluster is a KV row that only an admin may write (ADR 0107).

import { DEFAULT_TENANT, isKvWrite } from '@queen-ts/protocol';
import type { KvOp } from '@queen-ts/protocol';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { SIZE_ROW } from '../../node/membership/planned-size.ts';
import { AccessError } from '../../security/auth/access-error.ts';
import { requireRole } from '../../security/auth/operation-role.ts';

const WHAT = `writing ${SIZE_ROW.ns}/${SIZE_ROW.key}`;

/** Throws `forbidden` if an operation writes that row, and the caller is no admin. */
export function guardProtectedRow(exchange: Exchange, ops: readonly KvOp[]): void {
  const writesRow = (op: KvOp): boolean =>
    op.ns === SIZE_ROW.ns && 'key' in op && op.key === SIZE_ROW.key && isKvWrite(op);
  if (!ops.some(writesRow)) return;
  const { tenant, session } = principalOf(exchange);
  if (tenant !== DEFAULT_TENANT) return;
  // A key or client token has no role to check.
  if (session !== undefined) throw new AccessError('role', `${WHAT} needs the role admin`);
  requireRole(exchange, 'admin', WHAT);
}
