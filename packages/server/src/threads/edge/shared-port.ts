// Checks of the client port before workers share it with SO_REUSEPORT.

import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, ListenOptions, Server } from 'node:net';

/** Whether the system can spread the connections of one port over several listeners. */
export async function canSharePort(host: string): Promise<boolean> {
  try {
    await once((await listen({ host, port: 0, reusePort: true })).close(), 'close');
    return true;
  } catch {
    // If the address is at fault, listening without workers reports that.
    return false;
  }
}

/**
 * Resolves with the address if nothing listens on it; port 0 picks a free one. Without this check, workers
 * would silently share the port with those of another node of the same user.
 */
export async function findUnusedAddress(host: string, port: number): Promise<AddressInfo> {
  const server = await listen({ host, port });
  const address = addressOf(server);
  await once(server.close(), 'close');
  return address;
}

async function listen({ host, ...options }: ListenOptions): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  // As in `HttpServer.listen`.
  await once(server.listen({ ...options, host: host === '::' ? undefined : host }), 'listening');
  return server;
}

function addressOf(server: Server): AddressInfo {
  return server.address() as AddressInfo;
}
