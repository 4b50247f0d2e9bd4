// Assertions on what a client of steady pushes saw, and on what the members stored of them.

import { expect } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { readEverything } from '../../../support/push-load.ts';
import { checkAvailability } from '../checkers/availability.ts';
import type { MemberProcess } from './member-process.ts';
import type { SteadyPushes } from './steady-pushes.ts';

/** Messages to store before and after a fault. */
export const PUSH_COUNT_MIN = 50;

/** What is stored, by transaction id, read through one member. */
export async function storedAt(member: MemberProcess, queue: string): Promise<readonly string[]> {
  const messages = await readEverything(member.client, queue, `reader-${member.id}`);
  return messages.map(({ transactionId }) => transactionId);
}

/** Resolves once `more` further messages are stored. */
export async function untilStored(pushes: SteadyPushes, more: number): Promise<void> {
  const count = pushes.stored.length + more;
  await pushes.atFullRate(() =>
    eventually(`${count} stored messages`, () => pushes.stored.length >= count, 60_000),
  );
}

/** Nothing acknowledged is lost, nothing is stored twice, order is kept. */
export function expectExactly(found: readonly string[], pushes: SteadyPushes): void {
  expect(found).toEqual(pushes.stored);
}

/** Nothing but documented retries, and no long time without a stored message. */
export function expectNoPause({ availability }: SteadyPushes): void {
  expect(checkAvailability([availability])).toMatchObject({ status: 'PASS', details: [] });
}

/** Prints the longest gap and the retries that the client saw. */
export function report(what: string, { availability }: SteadyPushes): void {
  const { longestGapMs, stored, refusals } = availability;
  const told =
    [...refusals].map(([refusal, count]) => `${count} × ${refusal}`).join(', ') || 'none';
  process.stdout.write(
    `  ${what}: longest gap ${Math.round(longestGapMs)} ms, ${stored} stored, retries: ${told}\n`,
  );
}
