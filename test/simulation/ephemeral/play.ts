// One run of the profile `ephemeral`: clients use an ephemeral queue while members stop gracefully under faults.

import type { RunResult } from '../run-seed.ts';
import type { World } from '../world/world.ts';
import { Clients } from './clients.ts';
import { Members } from './members.ts';
import type { EphemeralSettings } from './settings.ts';

/** How long the members get to form a cluster, and the clients to finish their work. */
const SETTLE_US = 40_000_000;

/** How long the consumers continue after the last message, to find copies. It is longer than a lease. */
const LINGER_US = 2_500_000;

/** The interval at which a goal is checked. */
const CHECK_US = 100_000;

/** Plays the run, and returns what it has counted. */
export async function playEphemeral(
  world: World,
  settings: EphemeralSettings,
): Promise<Pick<RunResult, 'checks' | 'acknowledgedCount'>> {
  const members = new Members(world, settings);
  const clients = new Clients(members);
  const { deliveries } = members;
  const isOver = (): boolean => world.violation !== undefined;
  const pass = (durationUs: number): Promise<void> =>
    world.time.run({ untilUs: world.time.nowUs + durationUs, isOver, afterEvent: () => {} });
  const reach = async (isReached: () => boolean): Promise<boolean> => {
    for (let us = 0; us < SETTLE_US && !isOver() && !isReached(); us += CHECK_US)
      await pass(CHECK_US);
    return isReached();
  };
  const demand = async (goal: string, isReached: () => boolean): Promise<void> => {
    if (!(await reach(isReached))) world.violate('liveness', `not within ${SETTLE_US} us: ${goal}`);
  };

  world.isPeaceful = true;
  members.start();
  await demand('all members are owners', () => members.isComplete);
  if (!isOver()) {
    void clients.subscribe();
    await pass(1_000_000);
    world.isPeaceful = false;
    clients.start();
    members.disturb();
    await pass(settings.faultsUs);
    world.isPeaceful = true;
    await demand('all members are owners again', () => members.isComplete);
    clients.stopProducers();
    await demand('every push is acknowledged', () => clients.producerCount === 0);
    await reach(() => deliveries.missing === undefined);
    await pass(LINGER_US);
    deliveries.finish();
  }
  return { checks: deliveries.checks, acknowledgedCount: deliveries.acknowledgedCount };
}
