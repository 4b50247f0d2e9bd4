import { ROW, RowList } from '@queen-ts/base';
import { expect, test, vi } from 'vitest';
import { liveHead } from '../testing/live-ranges.ts';
import { completed } from '../state/view.ts';
import { EngineDriver } from '../testing/driver.ts';
import { collectRows } from './entry-rows.ts';

test('a block that only a lane retains names its partition, also when the head has lost its effect', () => {
  const driver = new EngineDriver();
  const { state } = driver.engine;
  vi.spyOn(state.features, 'lowestCommit').mockReturnValue(0);
  driver.configure('t', {
    kafkaPartitions: 1,
    retentionEnabled: true,
    completedRetentionSeconds: 1,
  });
  driver.push(['a', 'b', 'c'].map((partition) => ({ queue: 't', partition })));
  const entry = driver.entries.at(-1);
  driver.pop({ queue: 't', partitions: 3, autoAck: true });
  driver.wait(9);
  driver.cycle(() => driver.engine.planRetention(9));
  driver.plan({ kind: 'erase', queue: 't', partition: 'b', counts: {}, inLanes: [], inTraces: [] });
  for (const head of [entry.head, liveHead(state, entry)]) {
    const rows = new RowList();
    completed(collectRows(state, { ...entry, head }, rows));
    expect(Array.from({ length: rows.count }, (_, row) => rows.get(row, ROW.OWNER))).toEqual([
      1, 3, 0,
    ]);
  }
});
