// Reads who the caller is from the claims of a verified token. A malformed claim that would restrict
// the caller refuses the token: ignoring it would grant more than the issuer meant.

import { DEFAULT_TENANT, parseTenant } from '@queen-ts/protocol';
import type { JwtSettings, TokenRole } from '../../config/jwt-settings.ts';
import { AccessError } from './access-error.ts';
import type { Principal } from '../../http/request/principal.ts';

/** What a verified token says. Immutable; every request with that token shares it. */
export interface Identity {
  readonly principal: Principal;
  readonly roles: readonly TokenRole[];
  /** The `exp` claim, in seconds since the epoch; Infinity without one. */
  readonly expiresAtSeconds: number;
}

type Claims = Readonly<Record<string, unknown>>;

/** The subject is stored with every push. */
const SUBJECT_BYTES_MAX = 1024;

/** Control characters could forge log lines, and a lone surrogate has no UTF-8 form. */
const UNPRINTABLE = /[\p{Cc}\p{Cs}]/u;

/** An exact name or `prefix*`. */
const GRANT = /^([^*]+\*?|\*)$/;

/** OAuth's scopes are one string with spaces. Other claims are not split: "tenant admin" is no admin. */
const SCOPE_CLAIM = /(^|\.)(scopes?|scp)$/;

/** Throws AccessError when `sub`, `queues` or the tenant claim is malformed, or a required claim is missing. */
export function readIdentity(claims: Claims, settings: JwtSettings): Identity {
  const { roleClaims, roleNames, tenantClaim, clusterAdminName } = settings;
  const claim = (name: string): unknown => findClaim(claims, name);
  const tenant = tenantClaim === undefined ? undefined : readTenant(claim(tenantClaim));
  const names = new Set(roleClaims.flatMap((name) => roleNamesIn(name, claim(name))));
  if (clusterAdminName !== undefined && tenant === undefined) {
    if (!names.has(clusterAdminName)) {
      throw new AccessError(
        'claims',
        `the token needs the tenant claim "${tenantClaim}", which is ${DEFAULT_TENANT} for the default tenant, or the role "${clusterAdminName}"`,
      );
    }
    names.add(roleNames.admin);
  }
  const { exp } = claims;
  return {
    principal: {
      subject: readSubject(claim('sub')),
      tenant: tenant ?? DEFAULT_TENANT,
      isTenantFromToken: tenant !== undefined,
      grants: readGrants(claim('queues')),
    },
    roles: (Object.keys(roleNames) as TokenRole[]).filter((role) => names.has(roleNames[role])),
    expiresAtSeconds: typeof exp === 'number' ? exp : Infinity,
  };
}

/** Whether a token limits its holder to a tenant or to some queues, which rules out cluster-wide routes. */
export function isConfined({ isTenantFromToken, grants }: Principal): boolean {
  return isTenantFromToken || grants !== undefined;
}

/**
 * The claim of that name, or else the one at that dotted path. Names along a path may contain dots
 * themselves, as in `kubernetes.io.namespace`.
 * @returns undefined if there is none; null if the path leads through a value that is not an object
 */
export function findClaim(claims: Claims, path: string): unknown {
  if (Object.hasOwn(claims, path)) return claims[path];
  for (let dot = path.lastIndexOf('.'); dot > 0; dot = path.lastIndexOf('.', dot - 1)) {
    const name = path.slice(0, dot);
    if (!Object.hasOwn(claims, name)) continue;
    const inner = claims[name];
    if (typeof inner !== 'object' || inner === null || Array.isArray(inner)) return null;
    const value = findClaim(inner as Claims, path.slice(dot + 1));
    if (value !== undefined) return value;
  }
  return undefined;
}

function roleNamesIn(claimName: string, value: unknown): readonly unknown[] {
  const isScope = typeof value === 'string' && SCOPE_CLAIM.test(claimName);
  return isScope ? [value, ...value.split(' ')] : [value].flat();
}

function readSubject(value: unknown): string | null {
  if (value === undefined || value === null || value === '') return null;
  // Some issuers write a numeric user id.
  const text = typeof value === 'number' && Number.isSafeInteger(value) ? String(value) : value;
  const isText = typeof text === 'string' && !UNPRINTABLE.test(text);
  if (isText && Buffer.byteLength(text) <= SUBJECT_BYTES_MAX) return text;
  const detail = `"sub" must be a string of at most ${SUBJECT_BYTES_MAX} bytes without control characters`;
  throw new AccessError('claims', detail);
}

function readTenant(value: unknown): string | undefined {
  if (value === undefined) return undefined;
  const tenant = typeof value === 'string' ? parseTenant(value) : undefined;
  if (tenant !== undefined) return tenant;
  const detail = 'the tenant claim must be a string of 1 to 128 bytes without control characters';
  throw new AccessError('claims', detail);
}

function readGrants(value: unknown): readonly string[] | undefined {
  if (value === undefined) return undefined;
  if (Array.isArray(value) && value.every(isGrant)) return value;
  throw new AccessError('claims', '"queues" must be a list of queue names and "prefix*" patterns');
}

function isGrant(value: unknown): value is string {
  return typeof value === 'string' && GRANT.test(value);
}
