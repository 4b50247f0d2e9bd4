// A start that has lost its variables must not open the data to everybody. The state says how any leader has served
// it. Marks in the directory say how this node has, also as a follower and under a release before 0.7.0.

import type { Member } from '@queen-ts/cluster';
import type { Protection } from '@queen-ts/engine';
import { wasServedWith } from '@queen-ts/storage';
import type { Config } from '../config/config.ts';
import { StartRefusal } from '../system/refusal.ts';

/** What a node with these settings protects its data with. */
export function protectionsOf({ jwt }: Config): Protection[] {
  if (jwt === undefined) return [];
  return jwt.tenantClaim === undefined ? ['jwt'] : ['jwt', 'tenant-claim'];
}

/**
 * Throws StartRefusal if the settings lack a protection that the data has had, and do not waive it.
 * @param member has the state, as far as it is loaded or received. Without it only the directory counts.
 */
export function refuseLostJwt({ jwt, isJwtStated, dataDirectory }: Config, member?: Member): void {
  const had = (protection: Protection): boolean =>
    member?.local.replica.engine.servedWith.has(protection) ??
    wasServedWith(dataDirectory, protection);
  const lacksClaim = jwt !== undefined && jwt.tenantClaim === undefined && !jwt.waivesTenantClaim;
  if (lacksClaim && had('tenant-claim')) {
    throw new StartRefusal(
      `${dataDirectory}: this data was served with tenants, but JWT_TENANT_CLAIM is not set: set it, or JWT_TENANT_REQUIRED=false to put all tokens into the default tenant, where every admin administers the cluster`,
    );
  }
  if (isJwtStated || !had('jwt')) return;
  throw new StartRefusal(
    `${dataDirectory}: this data was served with authentication, but JWT_ENABLED is not set: set JWT_ENABLED=true with its key, or JWT_ENABLED=false to serve it without tokens`,
  );
}
