// A Kafka connection for closed loops: one request at a time, from frames that were built beforehand.

import { readResponse, requestFrame } from '@queen-ts/kafka/testing';
import type { Api, Encodable } from '@queen-ts/kafka/testing';
import { connect } from 'node:net';
import type { Socket } from 'node:net';

/** Calls must not overlap. They reject when the connection closes. */
export class KafkaConnection {
  readonly #socket: Socket;
  #response = Promise.withResolvers<Buffer>();
  #chunks: Buffer[] = [];
  #size = 0;

  constructor(port: number) {
    this.#socket = connect(port, '127.0.0.1').setNoDelay();
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', (error) => this.#response.reject(error));
    this.#socket.on('end', () =>
      this.#response.reject(new Error('the broker closed a connection')),
    );
  }

  /** Sends a frame of `requestFrame`, in the API's highest version. */
  async send<Response>(api: Api<unknown, Response>, frame: Uint8Array): Promise<Response> {
    this.#response = Promise.withResolvers();
    this.#socket.write(frame);
    return readResponse(api, await this.#response.promise);
  }

  request<Request, Response>(
    api: Api<Request, Response>,
    body: Encodable<Request>,
  ): Promise<Response> {
    return this.send(api, requestFrame(api, body));
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    if (this.#size < 4 || this.#size < 4 + Buffer.concat(this.#chunks, 4).readInt32BE()) return;
    this.#response.resolve(Buffer.concat(this.#chunks).subarray(4));
    [this.#chunks, this.#size] = [[], 0];
  }
}
