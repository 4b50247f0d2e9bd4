// The Kafka port: accepts connections, with TLS if the node has a certificate, enforces their number and their time
// limits, and drains them when the node stops.

import { Shares } from '@queen-ts/base';
import { Cancellation, TlsTerminator } from '@queen-ts/cluster';
import type { HostPort } from '@queen-ts/cluster';
import { isHandedOver } from '@queen-ts/engine';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { routesOf } from '../routes.ts';
import { Connection } from './connection.ts';
import type { ConnectionParts } from './connection.ts';
import { count, Counters } from './counters.ts';
import { Dispatcher } from './dispatch.ts';
import type { Closing } from './dispatch.ts';
import type { Host } from './host.ts';
import { Members } from './members.ts';
import type { Port } from './route.ts';
import { Turns } from './turns.ts';
import { Warnings } from './warnings.ts';

/** How often the time limits of all connections are checked. */
const SWEEP_US = 250_000;

const KEEP_ALIVE_MS = 60_000;

/** The listener of one node. */
export class KafkaListener {
  readonly counters = new Counters();
  readonly #host: Host;
  readonly #warnings: Warnings;
  readonly #terminator: TlsTerminator | undefined;
  readonly #stopping = new Cancellation();
  /** Every accepted socket. Until its TLS handshake is complete, it has the time of its arrival. */
  readonly #sockets = new Map<Socket, Connection | number>();
  readonly #server = createServer(
    { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS },
    (socket) => this.#accept(socket),
  );
  #parts: ConnectionParts | undefined;
  /** Clients look up a name again only when they have lost their connection. */
  #isHandedOver = false;
  #cancelSweep: (() => void) | undefined;

  constructor(host: Host) {
    this.#host = host;
    this.#warnings = new Warnings(host);
    const { certificate } = host;
    this.#terminator = certificate && new TlsTerminator(certificate, { minVersion: 'TLSv1.2' });
  }

  /** Open connections. */
  get connectionCount(): number {
    return this.#sockets.size;
  }

  /** The directory of members; undefined until the port serves. */
  get members(): Members | undefined {
    return this.#parts?.port.members;
  }

  /** Binds the address. Connections are closed until {@link serve} is called. */
  async listen(): Promise<void> {
    this.#server.listen(this.#host.settings.listen);
    await once(this.#server, 'listening');
    this.#server.on('error', (error) => {
      this.#warnings.warn('accept', { err: error }, 'cannot accept a Kafka connection');
    });
  }

  /** Begins to serve, once the broker does. Returns the advertised address. */
  serve(): HostPort {
    const { host, port: given } = this.#host.settings.advertised;
    const advertised = { host, port: given || (this.#server.address() as AddressInfo).port };
    const members = new Members(this.#host, advertised);
    const port: Port = {
      ...this.#host,
      members,
      counters: this.counters,
      warnings: this.#warnings,
      stopping: this.#stopping,
    };
    const dispatcher = new Dispatcher(port, routesOf(port));
    this.#parts = {
      port,
      dispatcher,
      turns: new Turns(port),
      shares: new Shares(port.settings.connectionsMax),
      report: (from, closing) => this.#report(from, closing),
    };
    members.start();
    this.#sweep();
    return advertised;
  }

  /** Lets the requests that have started finish for up to `graceMs`, and resolves when all connections are closed. */
  async close(graceMs: number): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#cancelSweep?.();
    this.members?.stop();
    this.#stopping.abort();
    for (const [socket, connection] of this.#sockets) {
      if (typeof connection === 'number') socket.destroy();
      else connection.drain();
    }
    const cancel = this.#host.scheduler.after(graceMs * 1000, () => {
      for (const socket of this.#sockets.keys()) socket.destroy();
    });
    await closed;
    cancel();
    await this.#host.threads?.close();
  }

  #accept(raw: Socket): void {
    this.#host.onAccept?.();
    const parts = this.#parts;
    if (parts === undefined || this.#isHandedOver) return void raw.destroy();
    if (this.#sockets.size >= this.#host.settings.connectionsMax) {
      const detail = `the node has ${this.#sockets.size} Kafka connections: raise QUEEN_KAFKA_MAX_CONNECTIONS and the open-file limit`;
      return this.#refuse(raw, { reason: 'too_many', detail });
    }
    raw.on('close', () => this.#sockets.delete(raw));
    const open = (socket: Socket): void =>
      void this.#sockets.set(raw, new Connection(socket, parts));
    if (this.#terminator === undefined) return open(raw);
    const from = raw.remoteAddress ?? '';
    this.#sockets.set(raw, this.#host.clock.monotonicUs());
    this.#terminator.accept(raw, {
      secure: open,
      plaintext: () => this.#refuse(raw, { reason: 'tls', detail: 'the client must use TLS' }),
      failed: ({ code }) => {
        this.#report(from, { reason: 'tls', detail: `the TLS handshake failed (${code})` });
      },
    });
  }

  #sweep(): void {
    const { broker, clock, scheduler, settings } = this.#host;
    const nowUs = clock.monotonicUs();
    this.#isHandedOver = isHandedOver(broker.status().site);
    for (const [socket, connection] of this.#sockets) {
      if (this.#isHandedOver) socket.destroy();
      else if (typeof connection !== 'number') connection.checkDeadlines(nowUs);
      else if (nowUs - connection > settings.frameReadTimeoutMs * 1000) {
        this.#refuse(socket, { reason: 'slow', detail: 'the TLS handshake did not end in time' });
      }
    }
    this.#cancelSweep = scheduler.after(SWEEP_US, () => this.#sweep());
  }

  #refuse(socket: Socket, closing: Closing): void {
    this.#report(socket.remoteAddress ?? '', closing);
    socket.destroy();
  }

  #report(from: string, { reason, detail, clientId }: Closing): void {
    count(this.counters.closes, reason);
    const fields = { from, clientId: clientId?.slice(0, 200), reason, detail };
    if (reason === 'idle') this.#host.log.debug(fields, 'closed a Kafka connection');
    else this.#warnings.warn(reason, fields, 'closed a Kafka connection');
  }
}
