// The requests of a mirror to its source, over HTTP or HTTPS.

import { LINK_HOLD_PREFIX } from '@queen-ts/engine';
import type { MirrorHeader } from '@queen-ts/cluster';
import type { Entry } from '@queen-ts/raft';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';
import type { SourceSettings } from '../../config/link-settings.ts';
import { StartRefusal } from '../../system/refusal.ts';
import { decodeIncrement, isIntact } from '../increment.ts';

/** How long a node of the source may stay silent. A seed first waits for a checkpoint. */
const SILENCE_MS = 4000;
const SEED_SILENCE_MS = 300_000;

/** A part is sized to take about `MS`. Each second of a failed attempt counts as one more failure. */
const PART = {
  MS: 1500,
  BYTES_MIN: 65_536,
  BYTES_MAX: 8_388_608,
  FAILURES_MAX: 30,
  RETRY_MS: 10,
} as const;

/** An increment ends with the entry that takes it past 8 MiB, and an entry has less than 128 MiB. */
const INCREMENT_BYTES_MAX = 256 * 1024 * 1024;
const TEXT_BYTES_MAX = 65_536;

/** What a node of the source says about itself. */
export interface SourceFacts {
  readonly clusterId: string;
  readonly dataVersion: number;
  readonly fenced: boolean;
  /** Absent up to 0.5.0. */
  readonly handedOver?: boolean;
}

/** Entries of the source, and the ids of its encryption keys. */
export interface Copies {
  readonly header: MirrorHeader & { readonly keyIds: readonly string[] };
  readonly entries: readonly Entry[];
}

/** A request to the source has failed. The message names the URL, the cause and the fix. */
export class SourceError extends Error {
  override readonly name = 'SourceError';
  /** Whether a broker has responded, as opposed to nobody or a proxy. */
  readonly isFromBroker: boolean;

  constructor(message: string, isFromBroker = true) {
    super(message);
    this.isFromBroker = isFromBroker;
  }
}

class Conflict extends SourceError {}

interface SendOptions {
  readonly timeout?: number;
  readonly method?: 'GET' | 'POST';
  /** An older source sends the response whole all the same. */
  readonly inParts?: boolean;
}

/** Its methods reject with a {@link SourceError}. */
export class SourceClient {
  readonly urls: readonly string[];
  readonly #headers: Record<string, string>;
  readonly #http = new http.Agent({ keepAlive: true });
  readonly #https: https.Agent;
  readonly #signal: AbortSignal;
  /** Parts cost round trips, so entries come in parts only from a failure until the mirror has caught up. */
  #needsParts = false;

  /** @param signal ends all requests and connections. */
  constructor({ urls, token, name, caPath }: SourceSettings, signal: AbortSignal) {
    this.urls = urls;
    this.#signal = signal;
    this.#headers = { 'queen-link-token': token, 'queen-log-hold': LINK_HOLD_PREFIX + name };
    const trust =
      caPath === undefined ? {} : { ca: readAuthorities(caPath), allowPartialTrustChain: true };
    this.#https = new https.Agent({ keepAlive: true, ...trust });
    signal.addEventListener('abort', () => this.close(), { once: true });
  }

  async facts(url: string): Promise<SourceFacts> {
    const facts = parsed(await read(url, this.#download(url, 'source'), TEXT_BYTES_MAX));
    if (typeof facts['clusterId'] !== 'string') throw notABroker(url);
    return facts as unknown as SourceFacts;
  }

  /** Makes the cluster `sourceId` hand over to the mirror `successor`, which has been promoted without it. */
  async fence(url: string, sourceId: string, successor: string): Promise<void> {
    const route = `fence?clusterId=${sourceId}&successor=${successor}`;
    await read(url, this.#download(url, route, { method: 'POST' }), TEXT_BYTES_MAX);
  }

  /** The bytes of a backup. */
  async *seed(url: string): AsyncGenerator<Uint8Array> {
    yield* this.#download(url, 'seed', { timeout: SEED_SILENCE_MS, inParts: true });
  }

  async entries(url: string, afterIndex: number, storedIndex: number): Promise<Copies> {
    const route = `entries?after=${afterIndex}&stored=${storedIndex}`;
    const inParts = this.#needsParts;
    this.#needsParts = true;
    const bytes = await read(url, this.#download(url, route, { inParts }), INCREMENT_BYTES_MAX);
    if (!(await isIntact(bytes))) throw notABroker(url);
    this.#needsParts = inParts && bytes.length > PART.BYTES_MIN;
    const copies = decodeIncrement(bytes) as unknown as Copies;
    if (copies.header.afterIndex !== afterIndex) throw notABroker(url);
    return copies;
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  async *#download(url: string, route: string, options?: SendOptions): AsyncGenerator<Buffer> {
    const response = await this.#send(url, route, options);
    yield* chunksOf(url, response);
    const id = response.headers['queen-link-transfer'];
    if (typeof id === 'string') yield* this.#parts(url, id);
  }

  async *#parts(url: string, id: string): AsyncGenerator<Buffer> {
    let [offset, total, failures] = [0, Infinity, 0];
    let length: number = 16 * PART.BYTES_MIN;
    while (offset < total) {
      const startMs = performance.now();
      try {
        const response = await this.#send(
          url,
          `part?transfer=${id}&offset=${offset}&length=${length}`,
        );
        total = Number(response.headers['queen-link-total'] ?? Infinity);
        for await (const chunk of chunksOf(url, response)) {
          [offset, failures] = [offset + chunk.length, 0];
          yield chunk;
        }
        failures = 0;
      } catch (error) {
        // Behind a load balancer, another attempt may reach the node that has the transfer.
        const mayPass =
          error instanceof SourceError && (!error.isFromBroker || error instanceof Conflict);
        failures += 1 + (performance.now() - startMs) / 1000;
        if (!mayPass || failures > PART.FAILURES_MAX || this.#signal.aborted) throw error;
        await pause(PART.RETRY_MS * failures);
      }
      const factor = performance.now() - startMs < PART.MS ? 2 : 0.5;
      length = Math.min(PART.BYTES_MAX, Math.max(PART.BYTES_MIN, length * factor));
    }
  }

  async #send(
    url: string,
    route: string,
    { timeout = SILENCE_MS, method = 'GET', inParts = false }: SendOptions = {},
  ): Promise<http.IncomingMessage> {
    if (this.#signal.aborted) throw new SourceError('this node is stopping', false);
    const [{ get }, agent] = url.startsWith('https:') ? [https, this.#https] : [http, this.#http];
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = get(
        `${url}/link/v1/${route}`,
        {
          method,
          agent,
          headers: { ...this.#headers, 'queen-link-parts': String(inParts) },
          timeout,
        },
        resolve,
      );
      request.on('timeout', () => request.destroy(new Error(`silent for ${timeout / 1000} s`)));
      request.on('error', (error) => reject(noResponse(url, error)));
    });
    if (response.statusCode === 200) return response;
    const { code, error } = parsed(await read(url, chunksOf(url, response), TEXT_BYTES_MAX));
    if (typeof code !== 'string' || typeof error !== 'string')
      throw new SourceError(
        `${url} responds with HTTP ${response.statusCode}, and not as a broker`,
        false,
      );
    // With authentication, a release without these routes asks for a token instead.
    if (code === 'no_such_route' || code === 'unauthorized')
      throw new SourceError(`${url} runs a release without standbys: upgrade the source`);
    throw new (code === 'link_conflict' ? Conflict : SourceError)(`${url} refuses: ${error}`);
  }
}

async function* chunksOf(url: string, response: http.IncomingMessage): AsyncGenerator<Buffer> {
  try {
    yield* response as AsyncIterable<Buffer>;
  } catch (error) {
    throw noResponse(url, error as Error);
  }
}

async function read(
  url: string,
  body: AsyncIterable<Buffer>,
  bytesMax: number,
): Promise<Buffer<ArrayBuffer>> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > bytesMax) throw notABroker(url);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function parsed(bytes: Buffer): Record<string, unknown> {
  try {
    return (JSON.parse(bytes.toString()) ?? {}) as Record<string, unknown>;
  } catch {
    return {};
  }
}

function noResponse(url: string, { code = '', message }: NodeJS.ErrnoException): SourceError {
  // Something is listening there, so the source may well take writes.
  if (/CERT|UNABLE_TO_VERIFY/.test(code))
    return new SourceError(
      `${url} is not trusted (${message}): check QUEEN_LINK_SOURCE_CA and the host name`,
    );
  return new SourceError(`${url} does not respond (${message || code})`, false);
}

function notABroker(url: string): SourceError {
  return new SourceError(
    `${url} sent something else than a broker would: check QUEEN_LINK_SOURCE`,
    false,
  );
}

function readAuthorities(path: string): string {
  try {
    const text = readFileSync(path, 'utf8');
    if (text.includes('BEGIN CERTIFICATE')) return text;
  } catch {
    // The refusal covers both causes.
  }
  throw new StartRefusal(
    'QUEEN_LINK_SOURCE_CA is not valid: set it to the path of a readable PEM file',
  );
}
