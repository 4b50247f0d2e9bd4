// The bounds of a hold. One entry is committed each second, so an index is also a time.

import { EngineDriver } from '@queen-ts/engine/testing';
import { expect, it } from 'vitest';
import { ManualTime } from '../testing/manual-scheduler.ts';
import { HeldEntries } from './held-entries.ts';
import { LOG_LIMITS_DEFAULT } from './limits.ts';

const MIB = 1024 * 1024;
const HELD = 1;

function start(name = 'a') {
  const [driver, clock] = [new EngineDriver(), new ManualTime()];
  const replica = { isCurrent: true, engine: driver.engine };
  const [log, disk] = [{ firstIndex: 1 }, { isFull: false }];
  const parts = { replica, log, clock, limits: LOG_LIMITS_DEFAULT, isDiskFull: () => disk.isFull };
  const held = new HeldEntries(parts, 0);
  let index = 0;
  const renew = () => {
    driver.plan({ kind: 'setLogHold', name, afterIndex: HELD });
    clock.wallOffsetUs = driver.nowUs - clock.monotonicUs();
  };
  const run = (seconds, bytesEach, idleSeconds = 0) => {
    for (let i = 0; i < seconds; i++) {
      clock.stall(1_000_000);
      held.committed(++index, bytesEach);
      held.heldIndex();
    }
    clock.stall(idleSeconds * 1_000_000);
    return held.heldIndex();
  };
  renew();
  return { held, replica, log, disk, renew, run };
}

it('ends after the hold time, unless the log is short', () => {
  expect(start().run(700, 100)).toBe(HELD);
  const { run, log } = start();
  expect([run(600, MIB), run(100, MIB)]).toEqual([HELD, 85]);
  log.firstIndex = 86;
  expect(run(1, MIB)).toBe(Infinity);
});

it('also ends for entries that were all committed within one second', () => {
  const { run, held } = start();
  run(1, 100);
  for (let index = 2; index <= 200; index++) held.committed(index, MIB);
  held.heldIndex();
  expect(run(0, 0, 700)).toBeGreaterThan(200 - 2 * 65);
});

it('lasts while it is renewed, up to its bytes', () => {
  const { run, renew } = start();
  for (let i = 0; i < 4; i++) {
    expect(run(500, MIB / 2)).toBe(HELD);
    renew();
  }
  expect(run(500, MIB / 2)).toBeCloseTo(2500 - 2048, -1);
});

it('keeps only 15 seconds on a full disk', () => {
  const { run, disk } = start();
  disk.isFull = true;
  expect(run(100, 100)).toBe(85);
});

it('delays an erasure only as long as that allows', () => {
  const { run, held } = start();
  run(10, 100);
  held.release(10, 60_000_000);
  expect([run(50, 100), run(10, 100), run(10, 100)]).toEqual([HELD, 10, 10]);
});

it.each([
  [Infinity, 615],
  [200_000_000, 200],
])('delays an erasure that allows %d µs by %d s for an absent standby', (waitUsMax, seconds) => {
  const { run, held } = start('link-standby-1');
  run(10, 100);
  held.release(10, 60_000_000, waitUsMax);
  expect([run(seconds - 20, 100), run(20, 100)]).toEqual([HELD, 10]);
});

it('keeps everything while the state is rebuilt', () => {
  const { run, replica } = start();
  Object.assign(replica, { isCurrent: false, engine: new EngineDriver().engine });
  expect(run(1, 100)).toBe(0);
});
