// The one interface between the SDK and HTTP.

/** One attempt at one node. */
export interface TransportRequest {
  /** Origin and path prefix of the node, without a slash at the end. */
  readonly baseUrl: string;
  /** Path and query, already encoded. */
  readonly path: string;
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body: string | Uint8Array<ArrayBuffer> | undefined;
  /** The body of a 200 response is returned as `bytes`. */
  readonly wantsBytes?: boolean | undefined;
  /** The body of a 200 response is returned as `stream`. */
  readonly isStreamed?: boolean | undefined;
  /** Gets the body of a 200 response as it arrives. The response has all of it too. */
  readonly onChunk?: ((chunk: Uint8Array) => void) | undefined;
  /** It should use the connection of the last such request, which a load balancer has led to the same node. */
  readonly isSticky?: boolean | undefined;
}

/** A body that is read as it arrives. */
export interface BodyStream {
  /** The next bytes; undefined at the end. Rejects with the runtime's error if the body is cut off. */
  next(): Promise<Uint8Array | undefined>;
  /** Closes the connection, unless the body has ended. */
  cancel(): void;
}

/** A complete response, or the head of a streamed one. */
export interface TransportResponse {
  readonly status: number;
  readonly retryAfter: string | undefined;
  /** The header `Queen-Warning`. */
  readonly warning?: string | undefined;
  readonly text: string;
  readonly bytes?: Uint8Array;
  readonly stream?: BodyStream;
}

/** A request in flight. */
export interface Exchange {
  /** Rejects with the runtime's error when no complete response arrives. */
  readonly response: Promise<TransportResponse>;
  /** Closes the connection. `response` need not settle afterwards. */
  cancel(): void;
}

/** Sends requests. It does not retry or follow redirects, and times out only while it connects. */
export interface Transport {
  /** Throws if the request cannot be formed, for example because of a bad header value. */
  send(request: TransportRequest): Exchange;
  /** Sends a request even while the event loop is blocked, and ignores its response. */
  sendAside?(request: TransportRequest): void;
  /** Makes later requests to a node use new connections, which a load balancer may send elsewhere. */
  reconnect?(baseUrl: string): void;
  /** Closes idle connections. */
  close(): void;
}
