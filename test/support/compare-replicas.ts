// Runs before every test file: when a test has ended, compares all rows of each EngineDriver's leader and replica.
// It is a global hook, because importing the engine would slow down the files that do not use it.

import { afterEach } from 'vitest';

interface Driver {
  compareRows(): void;
}

/** A property test makes thousands of drivers, so older ones are compared early instead of being kept. */
const WAITING_MAX = 4;

const waiting: Driver[] = [];

Object.assign(globalThis, {
  compareLater(driver: Driver): void {
    if (waiting.push(driver) > WAITING_MAX) waiting.shift()!.compareRows();
  },
});

afterEach(() => {
  for (const driver of waiting.splice(0)) driver.compareRows();
});
