// One node or a cluster whose data directories can be packed into an archive and restored from one.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { cli } from '../../e2e/cluster/backup/operator.ts';
import { MemberProcess } from '../../e2e/cluster/harness/member-process.ts';
import { findPlaces, memberSettings } from '../../e2e/cluster/harness/places.ts';
import { RawClient } from '../../integration/kafka/raw-client.ts';
import { makeDataDir } from '../../support/broker-process.ts';
import { pack, unpack } from './tar.ts';

/** The name and number of nodes of each recording of a release. */
export const SIZES: readonly [string, number][] = Object.entries({ 'single-node': 1, cluster: 3 });

const SHIFTED_CLOCK = new URL('shifted-clock.ts', import.meta.url).href;
const ENCRYPTION_KEY = '0123456789abcdef'.repeat(4);

/** Nodes with the data directories `node-1`, `node-2`, … in one temporary folder. */
export class Deployment {
  readonly nodes: readonly MemberProcess[];
  readonly #folder: string;
  #kafkaAddress: string | undefined;

  private constructor(nodes: readonly MemberProcess[], folder: string) {
    this.nodes = nodes;
    this.#folder = folder;
  }

  /** Creates the nodes without starting them. `checkout` names another build than this one. */
  static async create(size: number, checkout?: string): Promise<Deployment> {
    const folder = await makeDataDir();
    const places = await findPlaces(size);
    const nodes = places.map((place) => {
      const environment = {
        ...(size > 1 && memberSettings(place, places)),
        QUEEN_RAFT_DIR: join(folder, `node-${place.id}`),
        QUEEN_ENCRYPTION_KEY: ENCRYPTION_KEY,
      };
      const node = new MemberProcess({ id: place.id, httpPort: place.httpPort, environment });
      node.checkout = checkout;
      return node;
    });
    return new Deployment(nodes, folder);
  }

  /** The data directory of node 1. */
  get firstDirectory(): string {
    return join(this.#folder, 'node-1');
  }

  /** Starts every node, the first with a Kafka port if `hasKafka`; resolves once all are healthy. */
  async start(environment: Readonly<Record<string, string>>, hasKafka = false): Promise<void> {
    const kafka = hasKafka && {
      QUEEN_KAFKA_EMBEDDED: 'true',
      QUEEN_KAFKA_ADDR: (this.#kafkaAddress ??= `127.0.0.1:${await reservePort()}`),
    };
    await Promise.all(
      this.nodes.map((node) =>
        node.start({ JWT_ENABLED: 'false', ...environment, ...(node.id === 1 && kafka) }),
      ),
    );
    await Promise.all(this.nodes.map((node) => node.healthy()));
  }

  /** Connects to the Kafka port. The connection ends with the node. */
  connectKafka(): Promise<RawClient> {
    return RawClient.connect(this.#kafkaAddress!);
  }

  /** Ends every node with SIGKILL, so that none takes a final checkpoint. */
  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }

  pack(archive: string): Promise<void> {
    return pack(this.#folder, archive);
  }

  unpack(archive: string): Promise<void> {
    return unpack(archive, this.#folder);
  }

  /** Restores a backup file or a continuous backup as the data of a single node. */
  async restore(backup: string, ...flags: string[]): Promise<void> {
    const { code, stderr } = await cli(
      'backup',
      'restore',
      backup,
      '--dir',
      this.firstDirectory,
      ...flags,
    );
    if (code !== 0) throw new Error(stderr);
  }

  async dispose(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.dispose()));
    await rm(this.#folder, { recursive: true, force: true });
  }
}

/** The environment of nodes whose wall clock shows `timeMs` now, and runs on from there. */
export function clockAt(timeMs: number): Record<string, string> {
  return {
    NODE_OPTIONS: `--import=${SHIFTED_CLOCK}`,
    TEST_CLOCK_OFFSET_MS: String(timeMs - Date.now()),
  };
}
