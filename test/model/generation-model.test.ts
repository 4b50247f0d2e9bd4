// Positions in a tree of histories. A history is a list of steps, and a new generation continues a prefix of any earlier one.
// A position must be valid exactly if the reader has seen no message that the current history lacks.

import { formatUuid, SeededRng, UuidMinter } from '@queen-ts/base';
import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { completed, epochEnd, epochOf, readFeed, readWatched, topicOf } from '@queen-ts/engine';
import { EngineDriver, restoredFrom } from '@queen-ts/engine/testing';
import { NO_OPENER } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';

const yes = () => true;
const FEED = {
  sinceUs: 0,
  key: '',
  hasQueue: yes,
  inShard: yes,
  matches: yes,
  maxRecords: 1000,
  maxBytes: 1e6,
  opener: NO_OPENER,
};

const feed = (view, place) => completed(readFeed(view, { ...FEED, ...place }));
const watch = (view, place) =>
  completed(readWatched(view, { queue: 't', partition: 'Default', ...place }, 1e6));
const countOf = (steps) => steps.reduce((sum, { count = 0 }) => sum + count, 0);

function replay(steps) {
  const driver = new EngineDriver();
  driver.configure('t', { kafkaPartitions: 1 });
  for (const { count, founding, isFence } of steps) {
    if (count) driver.push(Array.from({ length: count }, () => ({ queue: 't' })));
    if (isFence)
      driver.plan({ kind: 'setFence', isFenced: true, successors: ['a'], isForced: false });
    if (founding === undefined) continue;
    const [rng, dateUs] = [new SeededRng(founding), 1.8e15 + founding * 1e6];
    const clusterId = new UuidMinter({ wallUs: () => dateUs, monotonicUs: () => 0 }, rng).mint(1);
    const fork = { forkIndex: driver.entries.at(-1).index, forkTerm: 1, dateUs, copiedUntilUs: 0 };
    driver.cycle(() => driver.engine.planPromotion({ clusterId, rng, ...fork }));
  }
  return driver;
}

/** The positions of readers that have read all of a history. */
function readerOf(steps) {
  const driver = replay(steps);
  // A fenced source goes on writing holds, which its standby does not get.
  for (let i = 1; i < 5 && steps.at(-1).isFence; i += 1)
    driver.plan({ kind: 'setLogHold', name: 'h', afterIndex: i });
  const view = driver.replica.view(0);
  const [{ next, clusterId }, { log, to }] = [
    feed(view, {}),
    watch(view, { log: '', offset: 'start' }),
  ];
  return {
    steps,
    epoch: epochOf(view.state),
    feed: { from: next, clusterId: formatUuid(clusterId) },
    watch: { log, offset: to },
  };
}

function judge(view, steps, reader) {
  const generation = reader.steps.findLast((it) => it.founding);
  const isKnown = generation === undefined || steps.includes(generation);
  const shared = reader.steps.filter((it) => steps.includes(it));
  const [seen, kept] = [countOf(reader.steps), isKnown ? countOf(shared) : 0];
  expect(Math.min(seen, completed(epochEnd(view, topicOf(view, 't'), 0, reader.epoch)))).toBe(kept);
  const from = kept === seen ? seen : 0;
  expect(watch(view, reader.watch)).toMatchObject({
    isReset: kept < seen,
    from,
    to: countOf(steps),
  });
  if (shared.length === reader.steps.length)
    expect(feed(view, reader.feed).count).toBe(countOf(steps) - seen);
  else
    expect(() => feed(view, reader.feed)).toThrow(expect.objectContaining({ code: 'feed_reset' }));
}

const SEEDS = Array.from({ length: isLongSuite() ? caseCount(100) : 3 }, (_, i) => i + 1);

it.each(SEEDS)('every kind of reader is reset exactly beyond a cut, seed %d', (seed) => {
  const dice = new Dice(seed, 0);
  let steps = [{ count: 1 }];
  const readers = [readerOf(steps)];
  const extend = (step) => readers.push(readerOf((steps = [...steps, step])));
  for (let founding = 1; founding <= 5; founding += 1) {
    if (dice.chance(0.4)) extend({ isFence: true });
    else ({ steps } = dice.pick(readers));
    extend({ founding });
    for (let left = dice.below(4); left > 0; left -= 1) extend({ count: dice.between(1, 3) });
    const driver = replay(steps);
    const view = (dice.chance(0.5) ? driver.replica : restoredFrom(driver)).view(0);
    for (const reader of readers) judge(view, steps, reader);
  }
});
