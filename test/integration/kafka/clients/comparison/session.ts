// Sends raw requests to one broker, and keeps the responses in a form that can be compared with another's.

import {
  CONSUMER_GROUP_HEARTBEAT,
  CREATE_TOPICS,
  LIST_OFFSETS,
  recordsOf,
} from '@queen-ts/kafka/testing';
import type { Api, Encodable } from '@queen-ts/kafka/testing';
import { eventually, within } from '../../../../support/eventually.ts';
import { RawClient } from '../../raw-client.ts';

const RESPONSE_DEADLINE_MS = 20_000;

/** Fields whose values each broker invents. Only the label of such a value is compared. */
const INVENTED = /^(memberId|leader|topicId|clusterId|producerId|port|logAppendTimeMs)$/;
const EPOCH = /^(member|group|assignment)Epoch$/;
/** Prose, which is not compared. */
const PROSE = /(^e|E)rrorMessage$|^documentation$/;
/** The fields that name an element of a list. The order of such a list has no meaning. */
const NAMING = ['name', 'topic', 'groupId', 'resourceName', 'partitionIndex', 'index', 'apiKey'];

export class Session {
  /** The responses by API name and label, each as `path → value`. */
  readonly exchanges = new Map<string, ReadonlyMap<string, string>>();
  /** How much higher than 1 the first epoch of a `consumer` group is. Responses are kept without it. */
  epochShift = 0;
  readonly #address: string;
  readonly #labels = new Map<string, string>();
  /** Members of the consumer protocol keep their connection. It ends with the broker. */
  #heartbeats: RawClient | undefined;

  constructor(address: string) {
    this.#address = address;
  }

  /** Sends a request. One that may wait has a connection of its own, so that it holds up no other. */
  async call<Request, Response>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    version = api.versionMax,
  ): Promise<Response> {
    const client =
      api.name === CONSUMER_GROUP_HEARTBEAT.name
        ? (this.#heartbeats ??= await RawClient.connect(this.#address))
        : await RawClient.connect(this.#address);
    try {
      const response = client.request(api, request, version);
      return await within(`${api.name} v${version}`, response, RESPONSE_DEADLINE_MS);
    } finally {
      if (client !== this.#heartbeats) client.close();
    }
  }

  /** Like {@link call}, and keeps the response for the comparison. Undefined if the connection was closed. */
  async ask<Request, Response>(
    label: string,
    api: Api<Request, Response>,
    request: Encodable<Request>,
    version = api.versionMax,
  ): Promise<Response | undefined> {
    const response = await this.call(api, request, version).catch((error: Error) => {
      if (error.message !== 'connection closed') throw error;
      return undefined;
    });
    const name = `${api.name}: ${label}`;
    if (this.exchanges.has(name)) throw new Error(`two requests are called ${name}`);
    this.exchanges.set(name, new Map(this.#flatten('', '', response ?? { isClosed: true })));
    return response;
  }

  /** Asks in every version that we offer, from `first` on. */
  async askInEveryVersion<Request>(
    label: string,
    api: Api<Request>,
    request: (version: number) => Encodable<Request>,
    first = api.versionMin,
  ): Promise<void> {
    for (let version = first; version <= api.versionMax; version += 1) {
      await this.ask(`${label}, v${version}`, api, request(version), version);
    }
  }

  /** Creates a topic, and waits until it can be used, which in Kafka is some time after the response. */
  async topic(name: string, numPartitions = 1, set: Record<string, string> = {}): Promise<void> {
    const configs = Object.entries(set).map(([key, value]) => ({ name: key, value }));
    await this.call(CREATE_TOPICS, {
      topics: [{ name, numPartitions, replicationFactor: 1, configs }],
    });
    await this.untilPartition(name, numPartitions - 1, 0);
  }

  /** Waits until a look-up in this partition gives this error code. */
  async untilPartition(name: string, partitionIndex: number, errorCode: number): Promise<void> {
    const topics = [{ name, partitions: [{ partitionIndex, timestamp: -1 }] }];
    await eventually(`code ${errorCode} for ${name}`, async () => {
      const response = await this.call(LIST_OFFSETS, { replicaId: -1, topics });
      return response.topics[0]!.partitions[0]!.errorCode === errorCode;
    });
  }

  *#flatten(path: string, field: string, value: unknown): Generator<[string, string]> {
    if (PROSE.test(field)) return;
    if (value instanceof Uint8Array) {
      const bytes = Buffer.from(value);
      const isZeroId = field === 'topicId' && bytes.every((byte) => byte === 0);
      const text = isZeroId ? '' : bytes.toString('hex');
      yield* this.#flatten(path, field, field === 'records' ? recordsOf(bytes) : text);
    } else if (Array.isArray(value) && typeof value[0] === 'object' && field !== 'headers') {
      const names = new Set<unknown>();
      for (const [i, element] of value.entries()) {
        const own = NAMING.map((it) => element[it]).find((it) => it !== undefined && it !== null);
        const name =
          field === 'records' ? element.offset : (own ?? this.#labels.get(element.memberId));
        const id = name === undefined || names.has(name) ? `#${i}` : name;
        names.add(name);
        yield* this.#flatten(`${path}[${id}]`, '', element);
      }
    } else if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
      for (const [name, inner] of Object.entries(value)) {
        yield* this.#flatten(path === '' ? name : `${path}.${name}`, name, inner);
      }
    } else if (EPOCH.test(field) && Number(value) > 0) {
      yield [path, String(Number(value) - this.epochShift)];
    } else {
      const isInvented = INVENTED.test(field) && value !== null && value !== '' && value !== -1;
      yield [path, isInvented ? this.#labelOf(field, value) : JSON.stringify(value)];
    }
  }

  /** Names an invented value, so that later responses show it under this name. */
  name(value: string, label: string): void {
    this.#labels.set(value, `<${label}>`);
  }

  #labelOf(field: string, value: unknown): string {
    return this.#labels.get(String(value)) ?? `<${field}>`;
  }
}
