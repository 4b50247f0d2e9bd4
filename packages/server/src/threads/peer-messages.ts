// What the core thread and the peer thread exchange besides the transport's own messages.

import type { RingMemory } from '@queen-ts/base';
import type {
  FromTransport,
  PeerTls,
  TcpTransportOptions,
  TlsCredentials,
  ToTransport,
  TransportEvent,
} from '@queen-ts/cluster';
import type { Rings } from './rings.ts';

/** The options of a transport that are plain data. */
export type TransportSettings = Pick<
  TcpTransportOptions,
  | 'nodeId'
  | 'incarnation'
  | 'clusterId'
  | 'token'
  | 'listen'
  | 'advertise'
  | 'peers'
  | 'versions'
  | 'limits'
>;

/** The `workerData` of the peer thread. */
export interface PeerThreadSettings {
  readonly transport: TransportSettings;
  readonly tls: PeerTls | undefined;
  /** In shared memory: the number of `tick` messages that the core thread has handled. */
  readonly ticksHandled: Int32Array;
  readonly rings: Rings<RingMemory>;
}

/** From the core thread. */
export type ToPeerThread =
  ToTransport | { readonly kind: 'credentials'; readonly credentials: TlsCredentials };

/** To the core thread. */
export type FromPeerThread =
  | FromTransport
  | { readonly kind: 'event'; readonly event: TransportEvent }
  | { readonly kind: 'tick' };
