// GET /api/v1/capabilities: what every member of the cluster can do (ADR 0098).

import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { z } from 'zod';
import type { Capabilities } from './schemas.ts';

/** The entries of the table of cluster versions that this version has reached. */
export function capabilitiesAt(clusterVersion: number): z.infer<typeof Capabilities> {
  const reached = Object.entries(SINCE_VERSION).filter(([, since]) => since <= clusterVersion);
  return { clusterVersion, capabilities: reached.map(([name]) => name) };
}
