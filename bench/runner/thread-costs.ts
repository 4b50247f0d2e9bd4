// What follows from a cluster's CPU time by thread.

/** The roles whose costs are measured. */
export const ROLES = ['leader', 'follower'] as const;

/** The threads that `saturation` measures. */
export const SERIAL_THREADS = [
  'leader core',
  'follower core',
  'log',
  'store',
  'leader peer',
  'follower peer',
];

/** Gives µs of CPU time per message by a name such as `leader core`, or NaN if it was not measured. */
export type CostOf = (thread: string) => number;

/** The name of an `edge` contestant. A shape has its number of partitions in it. */
export function edgeName(batch: number | string, partitions: number, setup: string): string {
  const count =
    typeof batch === 'string' ? `${partitions.toLocaleString('en-US')} partitions, ` : '';
  return `batch ${batch}, ${count}${setup}`;
}

/** The name of a `saturation` contestant. */
export function saturationName(partitions: number, rate = 0, load = 'bulk'): string {
  const name = `${load === 'bulk' ? '' : `${load} load, `}${partitions.toLocaleString('en-US')} partitions`;
  return rate === 0 ? name : `${name} at ${rate.toLocaleString('en-US')} a second`;
}

/** The highest cost among the threads of which a node has only one, except for the core threads. */
export function busiestOtherSerial(costOf: CostOf): number {
  return highest(costOf, ['log', 'peer', 'store']);
}

/**
 * The limits in messages per second for nodes with `cores` cores each.
 * @param serialRates the rate of each serial thread at saturation.
 */
export function projection(
  serialRates: readonly number[],
  costOf: CostOf,
  cores: number,
): Record<'serial' | 'allCores' | 'lower', number> {
  const serial = Math.min(...serialRates);
  const allCores = (cores * 1e6) / highest(costOf, ['total']);
  return { serial, allCores, lower: Math.min(serial, allCores) };
}

function highest(costOf: CostOf, kinds: readonly string[]): number {
  return Math.max(...ROLES.flatMap((role) => kinds.map((kind) => costOf(`${role} ${kind}`))));
}
