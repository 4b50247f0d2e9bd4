// The routes and settings of a built checkout.

import { createRequire } from 'node:module';
import { join } from 'node:path';
import { httpSurface } from './http-surface.ts';
import type { ApiDocument } from './http-surface.ts';

/** Names by the place where they appear, such as `environment variables` or `GET /health response 200`. */
export type Surface = Record<string, string[]>;

const require = createRequire(import.meta.url);

/** Collects the routes with their fields and error codes, and the environment variables. */
export function readSurface(root: string): Surface {
  const { ERRORS } = require(join(root, 'packages/protocol/dist/index.js')) as {
    ERRORS: Record<string, { status: number }>;
  };
  const { buildDocument } = require(join(root, 'packages/server/dist/index.js')) as {
    buildDocument: () => ApiDocument;
  };
  return {
    'environment variables': variablesRead(root),
    'error codes': Object.entries(ERRORS).map(([code, { status }]) => `${code}=${status}`),
    ...httpSurface(buildDocument()),
  };
}

/** Lists what `released` has and `current` lacks, as `place: name`. */
export function removedFrom(released: Surface, current: Surface): string[] {
  return Object.entries(released).flatMap(([place, names]) => {
    const present = new Set(current[place]);
    return names.filter((name) => !present.has(name)).map((name) => `${place}: ${name}`);
  });
}

/** The variables that the configuration really reads, for a single node and for a member. */
function variablesRead(root: string): string[] {
  const { readConfig } = require(join(root, 'packages/server/dist/index.js')) as {
    readConfig: (environment: object) => unknown;
  };
  const member = {
    QUEEN_BIND_ADDR: '127.0.0.1',
    QUEEN_RAFT_REPLICATOR: 'raft',
    QUEEN_RAFT_PEERS: '1=127.0.0.1:7001/127.0.0.1:6632',
    QUEEN_RAFT_TOKEN: 'shared',
  };
  const names = new Set<string>();
  for (const environment of [{}, member]) {
    const get = (target: object, name: string): unknown => {
      names.add(name);
      return Reflect.get(target, name);
    };
    readConfig(new Proxy(environment, { get }));
  }
  return [...names];
}
