import { expect, it } from 'vitest';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { setMode, settle } from '../../testing/pop-mode.ts';

it('restores exits that a seek has made neighbours without joining them', () => {
  const driver = new EngineDriver();
  const at = { queue: 'q', group: 'g' };
  const partitions = ['a', 'b', 'a'];
  driver.push(partitions.map((partition) => ({ queue: 'q', partition })));
  setMode(driver, {});
  for (const partition of partitions) {
    const [message] = driver.pop({ ...at, partition, batch: 1 }).messages;
    settle(driver, [{ receipt: message!.receipt, status: 'dlq' }]);
  }
  driver.plan({ kind: 'seek', ...at, partition: 'b', target: { kind: 'instant', atUs: 0 } });
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});
