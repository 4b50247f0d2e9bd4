// The versions of Node that the published package supports, fetched from the npm registry.

import { join } from 'node:path';
import { oncePerRun } from './project.ts';
import type { Project } from './project.ts';

/** The oldest supported version, and one of each later major version. */
export const NODE_VERSIONS = { 20: '20.19.0', 22: '22.24.0', 24: '24.21.0' } as const;

/** A key of {@link NODE_VERSIONS}. */
export type NodeMajor = keyof typeof NODE_VERSIONS;

/** Installs that Node once for each run, and returns the folder of its binary. */
export async function installNode(project: Project, major: NodeMajor): Promise<string> {
  const prefix = await oncePerRun(`node-${major}`, (folder) =>
    project.run(['npm', 'install', '--prefix', folder, `node@${NODE_VERSIONS[major]}`]),
  );
  return join(prefix, 'node_modules/node/bin');
}
