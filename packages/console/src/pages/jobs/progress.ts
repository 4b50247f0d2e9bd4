// Reads a share from a job's progress, which may be any JSON value.

/** From 0 to 1. Undefined unless it is a fraction, a percentage, or an object with `done` or `completed` of a `total`. */
export function shareOf(progress: unknown): number | undefined {
  let share = Number.NaN;
  if (typeof progress === 'number') share = progress > 1 ? progress / 100 : progress;
  else if (typeof progress === 'object' && progress !== null) {
    const { completed, done = completed, dead = 0, total } = progress as Record<string, unknown>;
    if (typeof done === 'number' && typeof dead === 'number' && typeof total === 'number')
      share = (done + dead) / total;
  }
  return share >= 0 && share <= 1 ? share : undefined;
}
