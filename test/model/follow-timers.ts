// What the engine does at a moment of its own choosing: it counts expired leases when it looks at them, and
// removes old dead letters within a tick. The model follows that choice, and checks that it was allowed.

import { ok } from 'node:assert/strict';
import { formatUuid } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import type { ManualEngine } from '@queen-ts/engine/testing';
import { modelRemoveDeadLetters } from './admin.ts';
import { countExpiry, expiredLeases, isLastLease } from './retries.ts';
import type { Place } from './retries.ts';
import { SECOND_US } from './state.ts';
import type { ModelDeadLetter, ModelQueues } from './state.ts';
import { TICK_US } from './visibility.ts';

/** Counts the expired leases that the engine has just ended, in the order of their dead letters. */
export function followExpiries(engine: Engine, model: ModelQueues, nowUs: number): void {
  const letters = engine.listDeadLetters({ limit: Infinity }).deadLetters;
  const ageOf = ({ queue, partition, group }: Place): number =>
    letters.findIndex(
      (it) => it.queue === queue.name && it.partition === partition.name && it.group === group,
    );
  const ended = expiredLeases(model, nowUs).filter((place) => !holdsLease(engine, place));
  for (const place of ended.sort((a, b) => ageOf(b) - ageOf(a))) countExpiry(place);
  followJitter(engine, model);
}

/** Takes over the engine's choice of each new backoff's end, if the jitter allows it. */
export function followJitter(engine: Engine, model: ModelQueues): void {
  for (const partition of [...model.values()].flatMap(({ partitions }) => [
    ...partitions.values(),
  ])) {
    for (const [group, cursor] of partition.cursors) {
      const { untilUs = 0, untilMinUs = untilUs } = cursor;
      if (untilUs === 0 || untilMinUs >= untilUs) continue;
      const storedUs = engine.state.cursors.backoffUntilUs(rowOf(engine, { partition, group }));
      // The pop that counts an old expiry may find its backoff over, and clears it with the next delivery.
      const chosenUs = storedUs === 0 && untilMinUs <= engine.nowUs ? untilMinUs : storedUs;
      ok(
        untilMinUs <= chosenUs && chosenUs <= untilUs,
        `a backoff ends ${untilUs - chosenUs} us early`,
      );
      cursor.untilUs = cursor.untilMinUs = chosenUs;
    }
  }
}

/** Runs the sweep, which must give up every message whose last lease has expired. */
export function sweep(engine: ManualEngine, model: ModelQueues, nowUs: number): void {
  while (!engine.planSweep());
  followExpiries(engine, model, nowUs);
  // A limit that was lowered after the expiry is applied by the next pop.
  const left = expiredLeases(model, nowUs - TICK_US).filter(
    (it) => isLastLease(it) && it.cursor.lease!.expiresUs > (it.queue.configuredUs ?? 0),
  );
  ok(left.length === 0, `the sweep left ${left.length} messages after their last delivery`);
}

/** Runs what is due, which must remove exactly the dead letters that are too old. */
export function expireDeadLetters(engine: Engine, model: ModelQueues, nowUs: number): void {
  while (engine.nextDeadlineUs() <= nowUs) engine.planDue();
  const kept = engine.listDeadLetters({ limit: Infinity }).deadLetters;
  const isKept = (letter: ModelDeadLetter): boolean =>
    kept.some(({ queue, failedUs }) => queue === letter.queue && failedUs === letter.failedUs);
  modelRemoveDeadLetters(model, (letter) => {
    const seconds = model.get(letter.queue)!.options.dlqRetentionSeconds ?? Infinity;
    const overdueUs = nowUs - letter.failedUs - seconds * SECOND_US;
    return overdueUs >= TICK_US || (overdueUs >= 0 && !isKept(letter));
  });
}

function holdsLease(engine: Engine, place: Place): boolean {
  return formatUuid(engine.state.cursors.leaseId(rowOf(engine, place))) === place.cursor.lease!.id;
}

function rowOf(
  { state }: Engine,
  { partition, group }: Pick<Place, 'partition' | 'group'>,
): number {
  const partitionRow = state.partitions.numbers.get(partition.number!);
  return state.cursors.find(partitionRow, state.queueOf(partitionRow)!.groupByName(group)!.number);
}
