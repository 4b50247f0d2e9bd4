// The listening side: it accepts connections, runs the handshake, and passes on only authenticated
// ones. Unauthenticated connections are limited in number, bytes and time.

import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../../node/scheduler.ts';
import type { HostPort } from '../addresses.ts';
import type { FrameKind } from '../frames/frame.ts';
import { FramedSocket } from '../frames/framed-socket.ts';
import type { SocketEnd } from '../frames/framed-socket.ts';
import type { Hello } from '../handshake/handshake-codec.ts';
import { HandshakeSink } from '../handshake/handshake-sink.ts';
import { AcceptorHandshake, refusalFrame } from '../handshake/handshake.ts';
import type { HandshakeParts } from '../handshake/handshake.ts';
import { certificateProblem, peerTerminator } from '../tls/peer-tls.ts';
import type { PeerTls } from '../tls/peer-tls.ts';
import type { RefusalReason } from '../handshake/refusal.ts';
import type { TlsTerminator } from '../tls/tls-terminator.ts';
import { FORMAT_LIMITS } from '../transport-limits.ts';
import type { TransportLimits } from '../transport-limits.ts';

/** A handshake that was refused. */
export interface RefusedPeer {
  readonly reason: RefusalReason;
  /** The node id that the peer claimed, proven or not; 0 if it did not get that far. */
  readonly claimedId: NodeId | 0;
  readonly remoteAddress: string;
  /** What the TLS library reported. */
  readonly detail?: string | undefined;
}

/** Dependencies of an {@link Acceptor}. */
export interface AcceptorParts {
  readonly handshake: HandshakeParts;
  readonly scheduler: Scheduler;
  readonly limits: TransportLimits;
  readonly tls: PeerTls | undefined;
  /** Decides whether to admit an authenticated peer; returns the reason for a refusal. */
  readonly admit: (hello: Hello) => RefusalReason | undefined;
  /** Takes an authenticated connection; returns the function to call when it closes. */
  readonly established: (
    socket: FramedSocket,
    hello: Hello,
    version: number,
    remoteAddress: string,
  ) => (end: SocketEnd) => void;
  readonly refused: (peer: RefusedPeer) => void;
}

interface Accepted {
  readonly remoteAddress: string;
  /** Ends the deadline and frees the handshake slot. Idempotent. */
  readonly finishHandshake: () => void;
}

/** Listens on one address. */
export class Acceptor {
  readonly #parts: AcceptorParts;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #handshakes = new Set<Socket>();
  readonly #terminator: TlsTerminator | undefined;

  constructor(parts: AcceptorParts) {
    this.#parts = parts;
    this.#terminator = parts.tls === undefined ? undefined : peerTerminator(parts.tls);
    this.#server = createServer((socket) => this.#accept(socket));
  }

  /** Listens; resolves with the port, which the system chose if it was 0. Rejects as listen fails. */
  async listen({ host, port }: HostPort): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#server.once('error', reject);
    this.#server.once('close', reject);
    // Without a host Node takes `::` too, but falls back to 0.0.0.0 on a system without IPv6.
    this.#server.listen({ host: host === '::' ? undefined : host, port }, resolve);
    await promise;
    this.#server.off('error', reject);
    this.#server.off('close', reject);
    // Accepting may fail when file descriptors run out; those peers dial again.
    this.#server.on('error', () => {});
    return (this.#server.address() as AddressInfo).port;
  }

  /** Stops listening and cuts off every connection; resolves when all are closed. */
  async close(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    // The only possible error is that the server never listened, so it is ignored.
    this.#server.close(() => resolve());
    for (const socket of this.#sockets) socket.destroy();
    await promise;
  }

  #accept(raw: Socket): void {
    const { limits, scheduler } = this.#parts;
    const remoteAddress = raw.remoteAddress ?? 'unknown';
    if (this.#handshakes.size >= limits.handshakesMax) {
      this.#parts.refused({ reason: 'overloaded', claimedId: 0, remoteAddress });
      raw.destroy();
      return;
    }
    this.#sockets.add(raw);
    this.#handshakes.add(raw);
    // One deadline covers the TLS handshake and the peer handshake.
    const cancelTimer = scheduler.after(limits.handshakeUs, () => raw.destroy());
    const finishHandshake = (): void => {
      cancelTimer();
      this.#handshakes.delete(raw);
    };
    raw.once('close', () => {
      this.#sockets.delete(raw);
      finishHandshake();
    });
    const accepted = { remoteAddress, finishHandshake };
    if (this.#terminator === undefined) return this.#handshake(raw, accepted);
    this.#terminator.accept(raw, {
      plaintext: () => {
        if (this.#parts.tls?.mode === 'require') this.#turnAway(raw, 'plaintext', accepted);
        else this.#handshake(raw, accepted);
        raw.resume();
      },
      secure: (socket) => {
        const detail = certificateProblem(socket);
        if (detail === undefined) this.#handshake(socket, accepted);
        else this.#turnAway(socket, 'certificate', { remoteAddress, detail });
      },
      failed: ({ code = 'closed' }) =>
        this.#parts.refused({ reason: 'tls', claimedId: 0, remoteAddress, detail: code }),
    });
  }

  /** Sends a refusal and discards what the peer sends, until it closes or the deadline passes. */
  #turnAway(
    socket: Socket,
    reason: RefusalReason,
    about: Pick<RefusedPeer, 'remoteAddress' | 'detail'>,
  ): void {
    const { remoteAddress, detail } = about;
    this.#parts.refused({ reason, claimedId: 0, remoteAddress, detail });
    socket.on('error', () => socket.destroy());
    socket.resume().end(refusalFrame(reason));
  }

  #handshake(stream: Socket, { remoteAddress, finishHandshake }: Accepted): void {
    const handshake = new AcceptorHandshake(this.#parts.handshake, this.#parts.admit);
    let onEnd = ({ isDamaged }: SocketEnd): void => {
      finishHandshake();
      if (isDamaged) this.#refused('malformed', handshake, remoteAddress);
    };
    const step = (kind: FrameKind, body: Uint8Array): void => {
      const result = handshake.step(kind, body);
      if (result.kind === 'send') return socket.write(result.frame);
      if (result.kind === 'refused') {
        this.#refused(result.reason, handshake, remoteAddress);
        return socket.endWith(result.frame ?? new Uint8Array(0), 'refused');
      }
      finishHandshake();
      if (result.frame !== undefined) socket.write(result.frame);
      onEnd = this.#parts.established(socket, handshake.hello!, result.version, remoteAddress);
    };
    const socket: FramedSocket = new FramedSocket(stream, {
      sink: new HandshakeSink(step),
      bodyBytesMax: FORMAT_LIMITS.handshakeBodyBytesMax,
      bufferBytesMax: this.#parts.limits.socketBufferBytesMax,
      onEnd: (end) => onEnd(end),
    });
  }

  #refused(reason: RefusalReason, handshake: AcceptorHandshake, remoteAddress: string): void {
    const claimedId = handshake.hello?.from.nodeId ?? 0;
    this.#parts.refused({ reason, claimedId, remoteAddress });
  }
}
