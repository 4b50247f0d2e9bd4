// A TCP proxy that can forget its connections, as a firewall does: they stay open, and carry nothing.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

/** Stands between clients and a port of the loopback address. */
export class SilentProxy implements Disposable {
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true });

  static async open(port: number): Promise<SilentProxy> {
    const it = new SilentProxy();
    it.#server.on('connection', (client) => {
      const target = connect({ host: '127.0.0.1', port, noDelay: true });
      client.pipe(target).pipe(client);
      for (const socket of [client, target]) {
        it.#sockets.add(socket);
        socket.on('error', () => [client, target].forEach((end) => end.destroy()));
      }
    });
    await once(it.#server.listen(0, '127.0.0.1'), 'listening');
    return it;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** New connections still work. */
  silence(): void {
    for (const socket of this.#sockets) socket.unpipe().pause();
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
