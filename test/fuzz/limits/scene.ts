// What one request at a limit is made of: its caller, its names and texts, and the data that it acts on.

import { createHash } from 'node:crypto';
import { eventually } from '../../support/eventually.ts';
import type { ReceivedResponse, HttpClient } from '../../support/http-client.ts';
import { signedToken } from '../../support/signed-token.ts';
import type { Random } from '../random.ts';

const JWT_SECRET = 'a-secret-for-the-limit-generator-0123456789';
const RETRY_DEADLINE_MS = 300_000;

/** Queue name plus the longer of partition and group name. */
export const NAMES_BYTES = 411;

/** The settings that scenes rely on. */
export const SCENE_ENVIRONMENT = {
  JWT_ENABLED: 'true',
  JWT_SECRET,
  JWT_TENANT_CLAIM: 'tenant',
  JWT_TENANT_REQUIRED: 'false',
  QUEEN_ENCRYPTION_KEY: '07'.repeat(32),
} as const;

/** Characters that JSON writes in one byte, in two and in three, and some that do not compress. */
const ALPHABETS = {
  letters: 'a',
  quotes: '"',
  euros: '€',
  noise: createHash('shake256', { outputLength: 3 * 2 ** 16 }).digest('base64url'),
} as const;

/** The circumstances of a request that no route decides. */
export interface Circumstances {
  readonly alphabet: keyof typeof ALPHABETS;
  readonly hasLongSub: boolean;
  readonly hasLongTenant: boolean;
  readonly hasManyGroups: boolean;
  readonly hasKey: boolean;
  readonly isEncrypted: boolean;
  readonly isThroughFollower: boolean;
  /** The queue's share of the name budget, in percent. */
  readonly queueShare: number;
}

/** A message as a pop returns it. */
export interface Popped {
  readonly transactionId: string;
  readonly partitionId: string;
  readonly leaseId: string;
  readonly receipt?: string;
  readonly id: string;
}

/** A request. A path without a leading slash lies under `/api/v1/`. */
export type Call = readonly [method: string, path: string, body?: unknown];

/** Chooses circumstances. With `isExtreme` everything that can be long or large is. */
export function circumstancesOf(random: Random, isExtreme: boolean): Circumstances {
  const flag = (percent: number): boolean => random.chance(percent) || isExtreme;
  return {
    alphabet: random.pick(['letters', 'quotes', 'euros', 'noise']),
    hasLongSub: flag(50),
    hasLongTenant: flag(50),
    hasManyGroups: flag(20),
    hasKey: flag(50),
    isEncrypted: random.chance(30),
    isThroughFollower: flag(50),
    queueShare: random.pick([1, 50, 99]),
  };
}

/** The header of an admin token. */
export function authorization(claims: object = {}): { readonly authorization: string } {
  return { authorization: `Bearer ${signedToken(JWT_SECRET, { role: 'admin', ...claims })}` };
}

/** The bytes of a body. */
export function bytesOf(body: unknown): Buffer {
  return Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body) ?? '');
}

/** Its names are those of no other scene. */
export class Scene {
  readonly circumstances: Circumstances;
  /** Bytes of the queue's name plus those of a partition's or group's. */
  namesBytes = 40;
  /** The messages that the scene has popped. */
  popped: readonly Popped[] = [];
  /** Other ids that the broker gave out. */
  readonly ids: Record<string, string> = {};
  readonly #tag: string;
  readonly #client: () => HttpClient;

  constructor(number: number, circumstances: Circumstances, client: () => HttpClient) {
    this.circumstances = circumstances;
    this.#tag = `s${number.toString(36)}-`;
    this.#client = client;
  }

  /** The claims of the caller. */
  get claims(): { readonly sub: string; readonly tenant: string } {
    const { hasLongSub, hasLongTenant } = this.circumstances;
    const tenant = hasLongTenant ? 't'.repeat(128) : 'tenant';
    return { sub: hasLongSub ? this.text(1024) : 'ana', tenant };
  }

  get queue(): string {
    return this.queueAt(0);
  }

  get group(): string {
    return this.partition(0);
  }

  queueAt(position: number): string {
    return this.text(this.#queueBytes, position);
  }

  /** A name that fills the rest of the budget. */
  partition(position = 0): string {
    return this.text(this.namesBytes - this.#queueBytes, position);
  }

  /** `size` bytes of UTF-8, at least 10, that differ for each position. */
  text(size: number, position = 0): string {
    const head = (this.#tag + position.toString(36).padStart(4, '0')).padEnd(10, '-');
    const unit = ALPHABETS[this.circumstances.alphabet];
    const left = Math.max(0, size - head.length);
    if (unit === '€') return head + unit.repeat(left / 3) + 'a'.repeat(left % 3);
    return head.padEnd(size, unit);
  }

  /** A value whose compact JSON has `size` bytes, at least 12. */
  json(size: number): string {
    if (this.circumstances.alphabet !== 'quotes') return this.text(size - 2);
    return '"'.repeat((size - 2) / 2) + 'a'.repeat(size % 2);
  }

  /** A popped message, or one of the same size while there is none. */
  message(position: number): Popped {
    const id = '0'.repeat(36);
    const standIn = { transactionId: id, partitionId: id, leaseId: id, receipt: id.repeat(4), id };
    return this.popped[position % this.popped.length] ?? standIn;
  }

  /** Whether the last request was repeated after an attempt that may have taken effect. */
  wasInDoubt = false;

  /** Sends until the cluster has a leader and room, which a large request may cost it for a while. */
  send(
    [method, path, sent]: Call,
    headers: Record<string, string> = {},
  ): Promise<ReceivedResponse> {
    const body = bytesOf(sent);
    const options = {
      body,
      headers: { ...authorization(this.claims), 'content-length': String(body.length), ...headers },
    };
    this.wasInDoubt = false;
    const attempt = async (): Promise<ReceivedResponse> => {
      const target = path.startsWith('/') ? path : `/api/v1/${path}`;
      const response = await this.#client().request(method, target, {
        ...options,
        deadlineMs: RETRY_DEADLINE_MS,
      });
      if (
        /^\{[^{]*"code":"(no_leader|retry|timeout|outcome_unknown|owner_moved)"/.test(response.text)
      ) {
        this.wasInDoubt ||= /"code":"(timeout|outcome_unknown)"/.test(response.text);
        throw new Error(response.text);
      }
      return response;
    };
    return eventually(`${method} ${path.slice(0, 60)}`, attempt, RETRY_DEADLINE_MS);
  }

  /** Sends a request that prepares the scene, and returns its JSON. */
  async ask<T>(...call: Call): Promise<T> {
    const { status, text } = await this.send(call);
    if (status < 300) return JSON.parse(text || '{}') as T;
    throw new Error(`${call[0]} ${call[1].slice(0, 60)} got ${status}: ${text.slice(0, 300)}`);
  }

  /** Creates the queue; with many groups, one less than it may have. */
  async createQueue(): Promise<void> {
    const { queue, circumstances } = this;
    const options = { leaseTime: 3600, encryptionEnabled: circumstances.isEncrypted };
    await this.ask('POST', 'configure', { queue, options });
    if (circumstances.hasManyGroups) await this.createGroups(999);
  }

  /** Creates groups beside {@link group}. */
  async createGroups(count: number): Promise<void> {
    const positions = times(count, (i) => ({
      queue: this.queue,
      partition: this.partition(),
      consumerGroup: this.partition(i + 1),
      offset: 0,
    }));
    await this.ask('POST', 'transaction', { positions });
  }

  /** Pushes messages and pops them for {@link group}. */
  async deliver(
    count: number,
    { idBytes = 36, payloadBytes = 12, isPopMode = false } = {},
  ): Promise<void> {
    const { queue, group } = this;
    const [queuePath, groupPath] = [queue, group].map(encodeURIComponent);
    if (isPopMode) {
      const options = { invisibleMs: 3_600_000, maxInFlight: 10_000, maxUnsettled: 10_000 };
      const path = `consumer-groups/${groupPath}/queues/${queuePath}/mode`;
      await this.ask('PUT', path, { mode: 'pop', options });
    }
    // A partition has one lease at a time, so each holds no more than one pop delivers.
    const perPartition = Math.min(2048, Math.ceil(2 ** 22 / (idBytes + payloadBytes)));
    const items = times(count, (i) => ({
      queue,
      partition: this.partition(Math.floor(i / perPartition)),
      transactionId: this.text(idBytes, i),
      payload: this.json(payloadBytes),
    }));
    for (let from = 0; from < count; from += perPartition) {
      await this.ask('POST', 'push', { items: items.slice(from, from + perPartition) });
    }
    const path = `pop/queue/${queuePath}?consumerGroup=${groupPath}&batch=${perPartition}&wait=false`;
    while (this.popped.length < count) {
      const { messages } = await this.ask<{ messages?: Popped[] }>('GET', path);
      if (messages === undefined) throw new Error(`popped ${this.popped.length} of ${count}`);
      this.popped = [...this.popped, ...messages];
    }
  }

  /** As {@link deliver}, and makes dead letters of the messages. */
  async deadLetter(
    count: number,
    sizes: { idBytes?: number; payloadBytes?: number },
  ): Promise<void> {
    await this.deliver(count, sizes);
    const acknowledgments = this.popped.map(({ transactionId, partitionId, leaseId }) => {
      return { transactionId, partitionId, leaseId, status: 'dlq', error: this.text(4096) };
    });
    await this.ask('POST', 'ack/batch', { consumerGroup: this.group, acknowledgments });
    const path = `dlq?limit=1&queue=${encodeURIComponent(this.queue)}`;
    this.ids['deadLetter'] = (await this.ask<{ messages: Popped[] }>('GET', path)).messages[0]!.id;
  }

  get #queueBytes(): number {
    const shared = Math.min(this.namesBytes, NAMES_BYTES) - 20;
    return 10 + Math.floor((shared * this.circumstances.queueShare) / 100);
  }
}

/** A list of `count` elements. */
export function times<T>(count: number, element: (position: number) => T): T[] {
  return Array.from({ length: count }, (_, position) => element(position));
}
