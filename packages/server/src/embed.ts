// `queen-ts/embed`: a durable broker inside the caller's process.

/// <reference lib="esnext.disposable" preserve="true" />

import type { EmbeddedBroker, EmbeddedBrokerOptions } from './embedded/embedded-broker.ts';
import { permissionProblem } from './process/permission-model.ts';

export type { EmbeddedBroker, EmbeddedBrokerOptions };

/**
 * Starts a durable broker in this process, and resolves when it serves requests.
 * Rejects, holding nothing, if an option is invalid, the port is in use, or the directory is locked or
 * damaged.
 *
 * @example
 * ```ts
 * await using broker = await startBroker({ dir: './data' });
 * await broker.client.queue('orders').push([{ data: { id: 1 } }]);
 * ```
 */
export async function startBroker(options: EmbeddedBrokerOptions): Promise<EmbeddedBroker> {
  const problem = permissionProblem();
  if (problem !== undefined) throw new Error(`startBroker() ${problem}`);
  // Loaded after that check, because it needs native modules.
  return (await import('./embedded/embedded-broker.ts')).startBroker(options);
}
