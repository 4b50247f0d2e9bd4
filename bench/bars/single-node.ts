// One node under the load of the load generator, as several bars want it: pushes of 100 messages of 256 B
// to one of its partitions each, popped and acked by one group.

import { BROKER_ENTRY, BrokerProcess } from '../broker-process.ts';
import type { BrokerStart } from '../broker-process.ts';
import { readOptions } from '../load/options.ts';
import type { LoadOptions } from '../load/options.ts';
import { temporaryFolder } from '../temporary-folder.ts';

/** Runs `use` with a fresh node, and removes the node and its data afterwards. */
export async function withNode<T>(
  use: (node: BrokerProcess) => Promise<T>,
  options: Partial<Pick<BrokerStart, 'entry' | 'environment' | 'preload'>> = {},
): Promise<T> {
  const folder = temporaryFolder('queen-bars-');
  try {
    const place = { entry: BROKER_ENTRY, directory: folder.path };
    const node = await BrokerProcess.start({ ...place, ...options });
    try {
      return await use(node);
    } finally {
      await node.end('SIGKILL');
    }
  } finally {
    folder.remove();
  }
}

/** The load. Its queues stay: what they cost is measured as well, and the node goes with them. */
export function nodeLoad(
  node: Pick<BrokerProcess, 'url' | 'pid'>,
  shape: { readonly partitions: number; readonly seconds: number; readonly prefill: boolean },
): LoadOptions {
  return readOptions([
    `--url=${node.url}`,
    `--pids=${node.pid}`,
    `--partitions=${shape.partitions}`,
    `--seconds=${shape.seconds}`,
    `--prefill=${shape.prefill ? 'on' : 'off'}`,
    ...'--batch=100 --size=256 --pop-batch=1000 --pop-partitions=10 --keep=on'.split(' '),
  ]);
}
