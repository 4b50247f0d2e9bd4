// Heap memory of a queue: without messages, and with one partition, one message and one group.

import { getHeapStatistics } from 'node:v8';
import { pushCommand } from '@queen-ts/engine/testing';
import type { Command } from '@queen-ts/protocol';
import type { Figure, Scenario } from '../../figure.ts';
import { HASH_KEY, Leader } from '../leader.ts';
import { residentBytes, WEIGHED_NODE_OPTIONS } from '../timing.ts';

const QUEUES = 200_000;
const PER_CYCLE = 1000;

/** At 200,000 queues, each with a namespace of its own. */
export const QUEUE_MEMORY: Scenario = {
  name: 'queue-memory',
  nodeOptions: WEIGHED_NODE_OPTIONS,
  run: () => {
    const leader = new Leader();
    const before = usedBytes(leader);
    const step = (name: string, command: (queue: string) => Command): Figure => {
      for (let from = 0; from < QUEUES; from += PER_CYCLE) {
        const commands = Array.from({ length: PER_CYCLE }, (_, i) => command(`queue-${from + i}`));
        leader.run(commands, PER_CYCLE);
      }
      const measured = (usedBytes(leader) - before) / QUEUES;
      return { name, bar: undefined, measured, unit: 'B', note: 'heap and tables after a full GC' };
    };
    const empty = step('memory of an empty queue', (queue) => {
      const options = { namespace: queue };
      return { kind: 'configure', queue, mode: 'merge', options, queueId: leader.mint(1) };
    });
    return [
      { ...empty, bar: { kind: 'atMost', value: 1000 } },
      step('… with a message', (queue) =>
        pushCommand([{ queue }], { idBase: leader.mint(1), hashKey: HASH_KEY }),
      ),
      step('… and a group', (queue) => leader.pop({ queue, autoAck: true })),
    ];
  },
};

function usedBytes(leader: Leader): number {
  // For the collections that it runs.
  residentBytes();
  return getHeapStatistics().used_heap_size + leader.engine.counters().tableBytes;
}
