// Planted bugs of lanes.

import { LocalBroker } from '@queen-ts/cluster';
import { EngineRestorer } from '@queen-ts/engine';
import type { Engine } from '@queen-ts/engine';
import type { Mutant } from './mutant.ts';
import { replaceMethod } from './mutant.ts';

const laneStartLostInCheckpoint: Mutant = {
  name: 'lane-start-lost-in-checkpoint',
  what: 'a lane that is loaded from a checkpoint starts at the beginning of its oldest block',
  install: () =>
    replaceMethod(EngineRestorer.prototype, 'finish', (finish) => {
      return function (this: EngineRestorer): Engine {
        const engine = finish.call(this);
        const { firstOffset, logStart, lastRow } = engine.state.lanes;
        for (let row = 1; row <= lastRow; row += 1) firstOffset.set(row, logStart.get(row));
        return engine;
      };
    }),
};

const laneEndUncommitted: Mutant = {
  name: 'lane-end-uncommitted',
  what: 'a read on the leader returns records that are planned and not yet committed',
  install: () =>
    replaceMethod(LocalBroker.prototype, 'read', (read) => {
      return async function (this: LocalBroker, start, options) {
        const { isCurrent, engine } = this.replica;
        if (options.from !== 'node' || !isCurrent) return read.call(this, start, options);
        const slices = start(engine.view(engine.nowUs));
        for (let slice = slices.next(); ; slice = slices.next()) {
          if (slice.done === true) return slice.value;
        }
      } as LocalBroker['read'];
    }),
};

/** Planted bugs of lanes. */
export const LANE_MUTANTS: readonly Mutant[] = [laneStartLostInCheckpoint, laneEndUncommitted];
