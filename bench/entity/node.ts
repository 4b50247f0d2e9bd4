// One node of some build with a data directory of its own, which can be restarted and measured.

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerProcess } from '../broker-process.ts';
import { readOptions } from '../load/options.ts';
import type { LoadOptions } from '../load/options.ts';
import { processUse } from '../process-use.ts';
import { temporaryFolder } from '../temporary-folder.ts';

/** A running node. */
export class MeasuredNode {
  readonly #entry: string;
  readonly #directory: string;
  #process: BrokerProcess;

  private constructor(entry: string, directory: string, process: BrokerProcess) {
    this.#entry = entry;
    this.#directory = directory;
    this.#process = process;
  }

  /** Runs `use` with a new node of the build at `entry`, and removes the node and its data afterwards. */
  static async with<T>(entry: string, use: (node: MeasuredNode) => Promise<T>): Promise<T> {
    const folder = temporaryFolder('queen-entity-');
    let node: MeasuredNode | undefined;
    try {
      const process = await BrokerProcess.start({ entry, directory: folder.path });
      node = new MeasuredNode(entry, folder.path, process);
      return await use(node);
    } finally {
      if (node !== undefined) await node.#process.end('SIGKILL');
      folder.remove();
    }
  }

  get url(): string {
    return this.#process.url;
  }

  /** CPU time of all threads since the last start. */
  get cpuSeconds(): number {
    return processUse([this.#process.pid]).cpuSeconds;
  }

  /** Size of all files in the data directory. */
  get diskBytes(): number {
    const names = readdirSync(this.#directory, { recursive: true, encoding: 'utf8' });
    const stats = names.map((name) =>
      statSync(join(this.#directory, name), { throwIfNoEntry: false }),
    );
    return stats.reduce((sum, stat) => sum + (stat?.isFile() === true ? stat.size : 0), 0);
  }

  /** A load on this node, in the options of `npm run bench`. */
  load(options: string): LoadOptions {
    return readOptions([`--url=${this.url}`, ...options.split(' ')]);
  }

  /** Shuts down gracefully and starts again, with empty caches. */
  async restart(): Promise<void> {
    const { port } = this.#process;
    await this.#process.end('SIGTERM');
    this.#process = await BrokerProcess.start({
      entry: this.#entry,
      directory: this.#directory,
      port,
    });
  }
}
