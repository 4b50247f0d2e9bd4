// The part of a recorded history that has Kafka groups.

import type { EngineDriver } from '@queen-ts/engine/testing';
import { Consumer } from '../../integration/kafka/groups/consumer.ts';
import { Coordinator } from '../../integration/kafka/groups/coordinator.ts';

/** Leaves a stable group with commits, one of them for a deleted topic, and deletes another group. A third is reconciling. */
export function fillKafkaGroups(driver: EngineDriver): void {
  const group = new Coordinator(driver, 'größe');
  const deleted = new Coordinator(driver, 'deleted');
  for (const topic of ['t', 'gone']) {
    group.topic(topic);
    group.commit(7, { topic, metadata: '😀' });
    deleted.commit(2 ** 40, { topic });
  }
  deleted.plan({ op: 'delete' });
  group.join('a', { instanceId: 'static' });
  group.sync('a', 1);
  const modern = new Coordinator(driver, 'modern');
  const pattern = { text: 'g.*', topics: ['gone'], digest: 'digest' };
  const first = new Consumer(modern, 'a', {
    instanceId: 'static',
    rackId: 'r',
    assignor: 'range',
    pattern,
  });
  for (const member of [first, new Consumer(modern, 'b'), first]) member.beat();
  group.topic('taken', 1);
  new Consumer(modern, 'c', { names: ['taken'] }).hear();
  driver.deleteQueue('gone');
}
