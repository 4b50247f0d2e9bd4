// Sends requests from a thread of its own, so that they leave while the application blocks the event loop.

import type { AgentOptions } from 'node:https';
import type { Worker } from 'node:worker_threads';
import type { TransportRequest } from './transport.ts';

const TIMEOUT_MS = 5000;
const SOCKETS_MAX = 16;

// A text, so that no bundler has to keep a file for it.
const BOOTSTRAP = `
const { parentPort, workerData: trust } = process.getBuiltinModule('node:worker_threads');
const { proxyEnv } = process.getBuiltinModule('node:https').globalAgent.options;
const agents = {};
parentPort.on('message', ({ baseUrl, path, method, headers, body }) => {
  const url = new URL(baseUrl + path);
  const http = process.getBuiltinModule('node:' + url.protocol.slice(0, -1));
  const agent = (agents[url.protocol] ??= new http.Agent({ ...trust, proxyEnv, maxSockets: ${SOCKETS_MAX} }));
  const options = { agent, method, headers, signal: AbortSignal.timeout(${TIMEOUT_MS}) };
  http.request(url, options, (response) => response.resume()).on('error', () => {}).end(body);
});
`;

/** The thread starts with the first request. Nobody learns what became of a request. */
export class SideThread {
  readonly #trust: AgentOptions;
  /** Null if the runtime has refused to start it, or the client has closed. */
  #thread: Worker | null | undefined;

  constructor(trust: AgentOptions) {
    this.#trust = trust;
  }

  send(request: TransportRequest): void {
    if (this.#thread === undefined) this.#thread = this.#start();
    this.#thread?.postMessage(request);
  }

  close(): void {
    void this.#thread?.terminate();
    this.#thread = null;
  }

  #start(): Worker | null {
    try {
      const threads = process.getBuiltinModule('node:worker_threads');
      const options = { eval: true, workerData: this.#trust, execArgv: [] };
      const thread = new threads.Worker(BOOTSTRAP, options);
      thread.on('error', () => (this.#thread = undefined)).unref();
      return thread;
    } catch {
      return null;
    }
  }
}
