// Checks of the client port before workers share it with SO_REUSEPORT.

import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, ListenOptions } from 'node:net';

/** Whether the system can spread the connections of one port over several listeners. */
export async function canSharePort(host: string): Promise<boolean> {
  try {
    await probe({ host, port: 0, reusePort: true });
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
export function findUnusedAddress(host: string, port: number): Promise<AddressInfo> {
  return probe({ host, port });
}

async function probe({ host, ...options }: ListenOptions): Promise<AddressInfo> {
  const server = createServer((socket) => socket.destroy());
  // As in `HttpServer.listen`.
  await once(server.listen({ ...options, host: host === '::' ? undefined : host }), 'listening');
  const address = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return address;
}
