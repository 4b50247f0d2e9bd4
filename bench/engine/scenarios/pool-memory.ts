// What a pool adds to the leader's memory for a million ready partitions.

import { atMost } from '../../runner/figure.ts';
import type { Values } from '../../runner/figure.ts';
import { Leader, QUEUE } from '../leader.ts';
import { pushToAll } from '../population.ts';
import { memoryInUse } from '../timing.ts';

const PARTITIONS = 1_000_000;

/** With one key for all partitions, and with a key for each. */
export function poolMemory(): Values {
  const [partition, both] = [bytesPerPartition('{key}-*'), bytesPerPartition('{key}')];
  return {
    'a ready partition in a pool (B)': [partition, atMost(8)],
    'a ready key (B)': [both - partition, atMost(200)],
  };
}

function bytesPerPartition(key: string): number {
  const leader = new Leader();
  pushToAll(leader, PARTITIONS);
  const pop = leader.pop({ batch: 1 });
  leader.run([pop], 1);
  leader.payloads.spill();
  const before = memoryInUse().live;
  const definition = { key, groups: [{ queue: QUEUE, group: pop.group }], perKey: {}, total: {} };
  leader.run([{ kind: 'setPool', pool: 'p', definition }], 1);
  const read = { kind: 'readPoolKeys', pool: 'p', key: '', limit: 1 } as const;
  const isComplete = (): boolean =>
    leader.run([read], 1).some((it) => it.kind === 'readPoolKeys' && it.isComplete);
  while (!isComplete());
  const bytes = memoryInUse().live - before;
  // This use keeps the engine alive through the measurement.
  leader.cycle(() => {});
  return bytes / PARTITIONS;
}
