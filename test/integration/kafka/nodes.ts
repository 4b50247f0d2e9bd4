// Starts one node, or a cluster, in this process with the Kafka port on.

import { reservePort } from '@queen-ts/base/testing';
import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { startBroker } from '@queen-ts/server/embed';
import type { EmbeddedBroker } from '@queen-ts/server/embed';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { RawClient } from './raw-client.ts';

type Env = Readonly<Record<string, string | number | boolean | undefined>>;

/** A node with its HTTP `url`, SDK `client` and `kafkaAddress`. */
export interface KafkaNode extends EmbeddedBroker {
  readonly nodeId: number;
  readonly kafkaAddress: string;
  readonly dir: string;
  /** What it has logged, from `warn` up. */
  readonly logs: readonly string[];
  /** Opens a connection, and logs in if there is a token. */
  connect(token?: string): Promise<RawClient>;
}

/** Nodes that share nothing with other tests. */
export class KafkaNodes implements AsyncDisposable {
  /** By node id minus one. */
  readonly nodes: KafkaNode[] = [];
  readonly #root = mkdtempSync(join(tmpdir(), 'queen-kafka-'));
  readonly #clients: RawClient[] = [];
  readonly #envOf: (nodeId: number) => Env;

  constructor(envOf: (nodeId: number) => Env) {
    this.#envOf = envOf;
  }

  /** Resolves when every node has reached the cluster version. `env` may differ by node id. */
  static async start(count = 1, env: Env | ((nodeId: number) => Env) = {}): Promise<KafkaNodes> {
    const peers = [];
    for (let id = 1; id <= count; id += 1) {
      peers.push({ id, raft: await reservePort(), kafka: await reservePort() });
    }
    const list = peers.map(({ id, raft }) => `${id}=127.0.0.1:${raft}/127.0.0.1:1`).join(',');
    const ports = peers.map(({ raft, kafka }) => ({ raft, kafka }));
    const started = new KafkaNodes((nodeId) => ({
      QUEEN_METRICS_TOKEN: METRICS_TOKEN,
      QUEEN_KAFKA_EMBEDDED: true,
      QUEEN_KAFKA_ADDR: `127.0.0.1:${ports[nodeId - 1]!.kafka}`,
      QUEEN_KAFKA_GROUP_JOIN_DELAY_MS: 0,
      QUEEN_RAFT_DISK_HIGH_PCT: 100,
      ...(count > 1 && {
        QUEEN_RAFT_REPLICATOR: 'raft',
        QUEEN_RAFT_NODE_ID: nodeId,
        QUEEN_RAFT_PEERS: list,
        QUEEN_RAFT_LISTEN: `127.0.0.1:${ports[nodeId - 1]!.raft}`,
        QUEEN_RAFT_ELECTION_MS: 400,
      }),
      ...(typeof env === 'function' ? env(nodeId) : env),
    }));
    await Promise.all(peers.map(({ id }) => started.startNode(id)));
    await eventually('the cluster version', async () => {
      const versions = await Promise.all(started.nodes.map((node) => metricOf(node, VERSION)));
      return versions.every((version) => version >= CLUSTER_VERSION_MAX);
    });
    return started;
  }

  /** Node 1. */
  get first(): KafkaNode {
    return this.nodes[0]!;
  }

  /** Starts a node again after its `close()`, with its directory and its Kafka address. */
  async startNode(nodeId: number): Promise<KafkaNode> {
    const logs: string[] = [];
    const dir = join(this.#root, String(nodeId));
    const log = (line: string): void => void logs.push(line);
    const broker = await startBroker({ dir, env: this.#envOf(nodeId), log });
    const kafkaAddress = broker.kafkaAddress ?? '';
    const connect = async (token?: string): Promise<RawClient> => {
      const client = await RawClient.connect(kafkaAddress);
      this.#clients.push(client);
      const login = token === undefined ? undefined : await client.logIn(token);
      if (login?.errorCode) throw new Error(`login failed: ${login.errorMessage}`);
      return client;
    };
    return (this.nodes[nodeId - 1] = { ...broker, nodeId, kafkaAddress, dir, logs, connect });
  }

  /** Closes the connections and the nodes. Rejects if a node has failed. */
  async close(): Promise<void> {
    for (const client of this.#clients) client.close();
    try {
      await Promise.all(this.nodes.map((node) => node.close()));
    } finally {
      rmSync(this.#root, { recursive: true, force: true });
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

const METRICS_TOKEN = 'scraper';
const VERSION = 'queen_cluster_version';

/** The value of one series, such as `name{label="value"}`; 0 if it is absent. */
export async function metricOf({ url }: KafkaNode, series: string): Promise<number> {
  const headers = { authorization: `Bearer ${METRICS_TOKEN}` };
  const text = await (await fetch(`${url}/metrics/prometheus`, { headers })).text();
  const line = text.split('\n').find((it) => it.startsWith(`${series} `));
  return Number(line?.slice(series.length) ?? 0);
}
