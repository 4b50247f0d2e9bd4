// The transport on Node: `node:http` with keep-alive, which costs much less CPU than `fetch`.

import http from 'node:http';
import https from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { invalidArgument } from '../errors.ts';
import type { Settings } from '../options.ts';
import type { Transport, TransportResponse } from './transport.ts';

/** Idle connections are closed before the usual server limit of 5 s, so that none is reused as it ends. */
const IDLE_TIMEOUT_MS = 4000;

/** Creates the transport, with one connection pool per node. */
export function nodeTransport({ urls, hostHeader, ca }: Settings): Transport {
  const trust = ca === null ? {} : { ca: readAuthorities(ca) };
  const nodes = new Map(urls.map((url) => [url, connectionPool(new URL(url), trust)]));
  return {
    send({ baseUrl, path, method, headers, body, isStreamed, wantsBytes }) {
      const { module, agent, hostname, port, prefix } = nodes.get(baseUrl)!;
      if (hostHeader !== null) headers['host'] = hostHeader;
      const options = { agent, hostname, port, path: prefix + path, method, headers };
      const request = module.request(options);
      const response = new Promise<TransportResponse>((resolve, reject) => {
        request.on('error', reject);
        request.on('response', (incoming) => {
          if (isStreamed === true && incoming.statusCode === 200)
            resolve(streamedResponse(incoming));
          else readResponse(incoming, wantsBytes === true, { resolve, reject });
        });
      });
      request.end(body);
      return { response, cancel: () => void request.destroy() };
    },
    close() {
      for (const { agent } of nodes.values()) agent.destroy();
    },
  };
}

/** Node would ignore what is not PEM, and then trust nothing. */
function readAuthorities(ca: NonNullable<Settings['ca']>): string[] {
  const texts = [ca]
    .flat()
    .map((it) => (it instanceof Uint8Array ? Buffer.from(it) : it).toString());
  if (texts.length === 0 || !texts.every((text) => text.includes('CERTIFICATE-----'))) {
    throw invalidArgument("ca must be PEM certificates, not a path: pass readFileSync('ca.crt')");
  }
  return texts;
}

function connectionPool(url: URL, trust: https.AgentOptions) {
  const module = url.protocol === 'https:' ? https : http;
  const { hostname, port } = urlToHttpOptions(url);
  const agent = new module.Agent({ ...trust, keepAlive: true, timeout: IDLE_TIMEOUT_MS });
  return { module, agent, hostname, port, prefix: url.pathname === '/' ? '' : url.pathname };
}

function streamedResponse(incoming: http.IncomingMessage): TransportResponse {
  const chunks: AsyncIterator<Uint8Array, undefined> = incoming[Symbol.asyncIterator]();
  const stream = {
    next: async () => (await chunks.next()).value,
    cancel: () => void incoming.destroy(),
  };
  return { status: 200, retryAfter: undefined, text: '', stream };
}

function readResponse(
  incoming: http.IncomingMessage,
  wantsBytes: boolean,
  {
    resolve,
    reject,
  }: {
    resolve(this: void, response: TransportResponse): void;
    reject(this: void, error: Error): void;
  },
): void {
  const chunks: Buffer[] = [];
  incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
  incoming.on('error', reject);
  incoming.on('end', () => {
    const bytes = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
    const status = incoming.statusCode ?? 0;
    const retryAfter = incoming.headers['retry-after'];
    if (wantsBytes && status === 200) resolve({ status, retryAfter, text: '', bytes });
    else resolve({ status, retryAfter, text: bytes.toString() });
  });
}
