// The test broker as its users see it: clients that call a node in memory, and a clock that moves the
// node and the clients together.

import type { TestBroker, TestBrokerOptions } from './interfaces.ts';
import { startMemoryNode } from './memory-node.ts';
import { createOn } from './wiring.ts';

/**
 * Starts the real routes, engine and message store in memory, with no disk and no port.
 *
 * @example
 * ```ts
 * await using broker = await createTestBroker();
 * const jobs = broker.client.queue('jobs');
 * await jobs.config({ delayedProcessing: 3600 }).create();
 * await jobs.push([{ data: { id: 1 } }]);
 * await broker.clock.advance(3_600_000);
 * const [job] = await jobs.pop();
 * ```
 */
export function createTestBroker(options: TestBrokerOptions = {}): Promise<TestBroker> {
  return createOn(startMemoryNode, options);
}
