// No order of configurations and deletions lets messages circle. The test has no model of the connections: it fails every
// message in every group, and that must come to an end. So must linking every message, copy and notice to other queues.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { EngineDriver } from '@queen-ts/engine/testing';
import type { Command } from '@queen-ts/protocol';
import { readWhere } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';
import { link } from './link.ts';

const QUEUES = ['a', 'b', 'c', 'd'];
const FILTERED = 'some';

/** A notice passes all but the last. */
const FILTERS = ['', '', 'data.retryCount >= 0', "partition != 'x'", 'data.n = 1'].map((it) =>
  JSON.stringify(readWhere(it)),
);

function anyChange(dice: Dice, driver: EngineDriver): Command {
  const [queue, other] = [dice.pick(QUEUES), dice.pick(QUEUES)];
  const where = dice.pick(FILTERS);
  const mode = dice.chance(0.1) ? 'replace' : 'merge';
  const configure = { kind: 'configure', queue, mode, options: {}, queueId: driver.mintId() };
  const options = {
    deadLetterNoticeQueue: dice.pick(QUEUES) + (dice.chance(0.2) ? `\u0001${FILTERED}` : ''),
  };
  const from = [...new Set([other, dice.pick([other, ...QUEUES])])].map((it) => ({ queue: it }));
  return dice.weighted<Command>([
    [configure, 2],
    [{ ...configure, options }, 4],
    [{ ...configure, route: { from, where } }, 4],
    [{ ...configure, options, route: { from, where } }, 2],
    [{ ...configure, route: { where } }, 2],
    [{ ...configure, route: { from: null } }, 0.5],
    [{ kind: 'setFilter', queue, group: FILTERED, where, start: 'all' }, 2],
    [{ kind: 'deleteGroup', queue, group: FILTERED, withRegistration: true }, 0.5],
    [{ kind: 'deleteQueue', queue, isForced: true }, 2],
  ]);
}

/** Makes a dead letter of the newest message of each group, and returns whether there was any. */
function failMessages(driver: EngineDriver): boolean {
  let hasFailed = false;
  driver.cycle(() => driver.engine.planRoutes());
  for (const queue of QUEUES) {
    for (const group of ['all', FILTERED]) {
      const { messages, lease } = driver.pop({ queue, group, batch: 1000 });
      if (messages.length === 0) continue;
      hasFailed = true;
      const acks = messages.map(({ partitionNumber: partition, id }, i) => ({
        partition,
        id,
        lease,
        status: i === messages.length - 1 ? 'dlq' : 'completed',
      }));
      driver.ack(acks, group);
    }
  }
  return hasFailed;
}

/** Links the oldest messages of each queue, and all that have come of links, to random queues. Returns how many it stored. */
function linkMessages(dice: Dice, driver: EngineDriver): number {
  // A reading queue refuses links.
  const targets = QUEUES.filter((it) => !driver.engine.view(0).queueNamed(it)!.isReader);
  const take = (queue: string) =>
    driver.pop({ queue, group: 'links', batch: 1000, partitions: 0, autoAck: true }).messages;
  let messages = QUEUES.flatMap((queue) => take(queue).slice(0, 2));
  const storedMax = messages.length * targets.length;
  let stored = 0;
  while (messages.length > 0 && targets.length > 0) {
    stored += messages.filter((it) => link(driver, it, { queue: dice.pick(targets) })).length;
    expect(stored).toBeLessThanOrEqual(storedMax);
    driver.cycle(() => driver.engine.planRoutes());
    messages = QUEUES.flatMap(take);
  }
  return stored;
}

it('failures and links come to an end, however routes and notices were configured', () => {
  const codes = new Set<string>();
  let links = 0;
  for (let i = 0; i < (isLongSuite() ? caseCount(400) : 40); i += 1) {
    const dice = new Dice(testSeed() + i, 1);
    const driver = new EngineDriver();
    driver.checksRows = false;
    for (let left = dice.between(10, 40); left > 0; left -= 1) {
      const outcome = driver.plan(anyChange(dice, driver));
      if (outcome.kind === 'refused') codes.add(outcome.code);
      if (dice.chance(0.5)) driver.cycle(() => driver.engine.planRoutes());
    }
    // This also creates the deleted queues again.
    driver.push(QUEUES.map((queue) => ({ queue, data: { n: 1, retryCount: 0 } })));
    for (let round = 0; failMessages(driver); round += 1)
      expect(round, `seed ${testSeed() + i}`).toBeLessThan(3 * QUEUES.length);
    links += linkMessages(dice, driver);
  }
  expect(links).toBeGreaterThan(0);
  expect(codes).toContain('route_loop');
});
