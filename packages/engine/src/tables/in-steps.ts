// A loop over many rows as steps of bounded work. The loop itself is a plain function: inside a generator
// V8 compiles it late.

/** Rows of one step. */
const STEP_ROWS = 4096;

/** Calls `step` for consecutive parts of [0, count), and yields after each. */
export function* inSteps(
  count: number,
  step: (from: number, toExclusive: number) => void,
): Generator<void> {
  for (let from = 0; from < count; from += STEP_ROWS) {
    step(from, Math.min(count, from + STEP_ROWS));
    yield;
  }
}
