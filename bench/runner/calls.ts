// Callers that each wait for the result of one job before they submit the next.

import { inParallel, timed, timeIsUp } from './timing.ts';

/** Brings a job's input to about 250 bytes. */
export const FILLING = 'x'.repeat(230);

/** The input of a job. */
export interface Data {
  readonly n: number;
  readonly filling: string;
}

/** Submits a job, and resolves with its result. */
export type Call = (data: Data) => Promise<unknown>;

/** Keeps `callers` calls open for `seconds`. Throws unless each result is `n + added`. */
export async function load(
  call: Call,
  callers: number,
  seconds: number,
  added = 1,
): Promise<{ latenciesMs: number[]; elapsedMs: number }> {
  const [isOver, latenciesMs] = [timeIsUp(seconds), [] as number[]];
  let next = 0;
  const loop = async (): Promise<void> => {
    while (!isOver()) {
      const [n, startMs] = [next++, performance.now()];
      const result = await call({ n, filling: FILLING });
      if (result !== n + added) throw new Error(`job ${n} has the result ${String(result)}`);
      latenciesMs.push(performance.now() - startMs);
    }
  };
  const elapsedMs = await timed(() => inParallel(callers, loop));
  return { latenciesMs, elapsedMs };
}
