// The package's entry on Node: the same exports as index.ts, with the Node platform.

import { ISOLATES_REQUESTS } from './platform/isolation.ts';
import { NODE_PLATFORM } from './platform/node-platform.ts';
import { WEB_PLATFORM } from './platform/platform.ts';
import { Queen as WebQueen } from './queen.ts';

export * from './index.ts';

/** The client, with keep-alive connections through `node:http` and signal handling. */
export class Queen extends WebQueen {
  protected static override readonly platform = ISOLATES_REQUESTS ? WEB_PLATFORM : NODE_PLATFORM;
}
