// Which roles satisfy an access level, and the level of a request that matches no route
// (wire contract §0.6).

import type { TokenRole } from '../../config/jwt-settings.ts';
import type { Role } from '../../http/route-facts.ts';

/** The roles that satisfy each level. Holding both `read-only` and `write-only` is not `read-write`. */
export const SATISFIED_BY: Readonly<Record<TokenRole, readonly TokenRole[]>> = {
  admin: ['admin'],
  'read-write': ['read-write', 'admin'],
  'read-only': ['read-only', 'read-write', 'admin'],
  'write-only': ['write-only', 'read-write', 'admin'],
};

/** Matched against `METHOD /path`; the first match wins. */
const PATH_RULES: readonly (readonly [Role, RegExp])[] = [
  ['public', /^\S+ \/(|health|metrics|auth\/(me|login|logout))$/],
  ['public', /^\S+ \/(assets\/|favicon)/],
  ['admin', /^\S+ \/(internal|api\/v1\/system)\//],
  ['admin', /^\S+ \/api\/v1\/(stats\/refresh|resources\/(tenant|quota))$/],
  ['admin', /^DELETE \/api\/v1\/(consumer-groups\/|resources\/queues\/|dlq$)/],
  ['admin', /^(?!GET )\S+ \/api\/v1\/connectors/],
  ['read-only', /^GET \/(status|metrics\/prometheus)$/],
  ['read-only', /^GET \/api\/v1\/(status|analytics|resources\/|messages|consumer-groups|dlq)/],
  ['read-only', /^GET \/api\/v1\/(traces|kv|timers|connectors|ephemeral\/queues)/],
  ['read-only', /^POST \/api\/v1\/(fetch|fetch\/offsets|partitions\/changed|resources\/kv\/list)$/],
  ['read-only', /^\S+ \/streams\/v1\/state\/get$/],
  ['write-only', /^POST \/api\/v1\/(push|timers|ephemeral\/push)$/],
];

/** The level that an unknown path or an unsupported method requires before it gets its 404 or 405. */
export function roleOfPath(method: string, path: string): Role {
  const request = `${method === 'HEAD' ? 'GET' : method} ${path}`;
  return PATH_RULES.find(([, rule]) => rule.test(request))?.[0] ?? 'read-write';
}
