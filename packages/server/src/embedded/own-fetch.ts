// How the client of an embedded broker reaches it over TLS. The certificate may be issued for any name
// by any authority, so the client trusts the chain that the broker serves and checks no name.

import type { QueenOptions } from '@queen-ts/client';
import type { CredentialSource } from '@queen-ts/cluster';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { arrayBuffer, text } from 'node:stream/consumers';
import { webStreamOf } from '../system/web-stream.ts';

/** Well below the time after which the broker closes an idle connection. */
const IDLE_TIMEOUT_MS = 4000;

/** A `fetch` for the SDK that follows reloads of the certificate. */
export function ownFetch(credentials: CredentialSource): NonNullable<QueenOptions['fetch']> {
  const agent = new Agent({
    keepAlive: true,
    timeout: IDLE_TIMEOUT_MS,
    allowPartialTrustChain: true,
    checkServerIdentity: () => undefined,
  });
  return async (url, { method, headers, body, signal }) => {
    const options = { agent, method, headers, signal, ca: credentials.current.cert };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, options, resolve).on('error', reject).end(body);
    });
    return {
      status: response.statusCode ?? 0,
      headers: { get: (name) => response.headers[name]?.toString() ?? null },
      text: () => text(response),
      arrayBuffer: () => arrayBuffer(response),
      get body() {
        return webStreamOf(response);
      },
    };
  };
}
