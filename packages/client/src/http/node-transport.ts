// The transport on Node: `node:http` with keep-alive, which costs much less CPU than `fetch`.

import type http from 'node:http';
import type { Settings } from '../core/options.ts';
import { invalidArgument } from '../errors.ts';
import { ConnectionPool } from './connection-pool.ts';
import { SideThread } from './side-thread.ts';
import type { Transport, TransportResponse } from './transport.ts';

/** Creates the transport, with two connection pools per node: the second is for sticky requests. */
export function nodeTransport(settings: Settings): Transport {
  const { hostHeader, ca, connectTimeoutMillis } = settings;
  const urls = [...settings.urls, ...settings.standbyUrls];
  // As with curl, an intermediate certificate is enough: cert-manager's `ca.crt` often is one.
  const trust = ca === null ? {} : { ca: readAuthorities(ca), allowPartialTrustChain: true };
  const poolOf = (url: string): ConnectionPool =>
    new ConnectionPool(new URL(url), trust, connectTimeoutMillis);
  const pools = new Map(urls.map((url) => [url, [poolOf(url), poolOf(url)]]));
  const side = new SideThread(trust);
  return {
    send({ baseUrl, path, method, headers, body, isStreamed, wantsBytes, isSticky, onChunk }) {
      if (hostHeader !== null) headers['host'] = hostHeader;
      const request = pools.get(baseUrl)![isSticky ? 1 : 0]!.request(method, path, headers);
      const response = new Promise<TransportResponse>((resolve, reject) => {
        request.on('error', reject);
        request.on('response', (incoming) => {
          if (onChunk !== undefined && incoming.statusCode === 200) incoming.on('data', onChunk);
          if (isStreamed === true && incoming.statusCode === 200)
            resolve(streamedResponse(incoming));
          else readResponse(incoming, wantsBytes === true, { resolve, reject });
        });
      });
      request.end(body);
      return { response, cancel: () => void request.destroy() };
    },
    sendAside(request) {
      if (hostHeader !== null) request.headers['host'] = hostHeader;
      side.send(request);
    },
    reconnect: (baseUrl) => pools.get(baseUrl)!.forEach((pool) => pool.retire()),
    close() {
      side.close();
      for (const pool of [...pools.values()].flat()) pool.close();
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
    const warning = incoming.headers['queen-warning'] as string | undefined;
    if (wantsBytes && status === 200) resolve({ status, retryAfter, warning, text: '', bytes });
    else resolve({ status, retryAfter, warning, text: bytes.toString() });
  });
}
