// The transport over `fetch`: for browsers, and for a client that was given a `fetch` of its own.

import { invalidArgument } from '../errors.ts';
import type { Transport, TransportResponse } from './transport.ts';

/** The part of `fetch` that the SDK uses. */
export type Fetch = (
  url: string,
  init: {
    method: string;
    headers: Record<string, string>;
    /** Bytes only with `binaryPush: true`. */
    body?: string | Uint8Array<ArrayBuffer>;
    signal: AbortSignal;
    redirect: 'manual';
  },
) => FetchResponse | Promise<FetchResponse>;

interface FetchResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  text(): Promise<string>;
  /** Needed only for `framedPop: true`. */
  arrayBuffer?(): Promise<ArrayBuffer>;
  /** Needed only for backups and `watch()`. */
  readonly body?: { getReader(): { read(): Promise<{ value?: Uint8Array | undefined }> } } | null;
}

/** Creates the transport. */
export function fetchTransport(
  fetch: Fetch,
  { hostHeader, ca }: { readonly hostHeader: string | null; readonly ca: unknown },
): Transport {
  if (ca !== null) {
    throw invalidArgument(
      'ca needs the Node transport: fetch uses the certificates of its runtime',
    );
  }
  if (hostHeader !== null) {
    throw invalidArgument('hostHeader needs the Node transport: fetch cannot set the Host header');
  }
  return {
    send({ baseUrl, path, method, headers, body, isStreamed, wantsBytes, onChunk }) {
      const controller = new AbortController();
      const cancel = (): void => controller.abort();
      const init = { method, headers, signal: controller.signal, redirect: 'manual' as const };
      const exchange = async (): Promise<TransportResponse> => {
        const response = await fetch(baseUrl + path, body === undefined ? init : { ...init, body });
        const retryAfter = response.headers.get('retry-after') ?? undefined;
        const warning = response.headers.get('queen-warning') ?? undefined;
        const reader = isStreamed && response.status === 200 && response.body?.getReader();
        if (reader) {
          const stream = { next: async () => (await reader.read()).value, cancel };
          return { status: 200, retryAfter, text: '', stream };
        }
        const chunks = onChunk && response.status === 200 && response.body?.getReader();
        if (chunks) {
          const decoder = new TextDecoder();
          let text = '';
          for (let it = await chunks.read(); it.value !== undefined; it = await chunks.read()) {
            onChunk(it.value);
            text += decoder.decode(it.value, { stream: true });
          }
          return { status: 200, retryAfter, warning, text };
        }
        if (wantsBytes && response.status === 200 && response.arrayBuffer !== undefined) {
          const bytes = new Uint8Array(await response.arrayBuffer());
          return { status: 200, retryAfter, warning, text: '', bytes };
        }
        return { status: response.status, retryAfter, warning, text: await response.text() };
      };
      return { response: exchange(), cancel };
    },
    close() {},
  };
}
