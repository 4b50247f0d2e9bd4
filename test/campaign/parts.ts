// What a campaign runs. Each part is an existing tool, started again and again for a short run with a new seed.

/** A shell-free command: an npm script, its arguments and extra environment variables. */
export interface Command {
  readonly script: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** One tool of a campaign. */
export interface Part {
  readonly name: string;
  /** Its share of the time, relative to the other parts. */
  readonly weight: number;
  /** One run. The same seed gives the same run. */
  command(seed: number): Command;
}

/** The parts, in the order of their first runs. A run takes up to a few minutes on two cores. */
export const PARTS: readonly Part[] = [
  tests('properties', 2, ['check:unit', '--exclude=**/*.long.*', '--exclude=test/model/**']),
  tests('models', 4, ['test:long', 'test/model/'], { QUEEN_TEST_CASES_PERCENT: '20' }),
  tool('simulator', 6, 'sim --seeds 200 --base'),
  tool('flows', 2, 'sim --profile flows --seeds 40 --base'),
  tool('restores', 1, 'sim --profile restores --seeds 60 --base'),
  tool('chaos', 4, 'chaos --minutes 3 --seed'),
  tool('routes', 2, 'fuzz:routes --requests 20000 --seed'),
  tool('limits', 3, 'fuzz:limits --trials 1 --oversized 2 --seed'),
  tool('scanner', 0.5, 'fuzz:scanner --documents 500000 --seed'),
  tool('binary', 0.5, 'fuzz:binary --bodies 100000 --seed'),
  tool('batches', 0.5, 'fuzz:batches --batches 50000 --seed'),
  tool('kafka', 1, 'fuzz:kafka --requests 20000 --seed'),
  tool('chaos-workers', 4, 'chaos --minutes 3 --workers 1 --seed'),
  tool('aged', 4, 'chaos:aged --minutes 6 --hold-seconds 20 --seed'),
];

/** Returns the command as a user would type it. No word of a part needs quotes. */
export function commandText({ script, args, environment = {} }: Command): string {
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  return [...variables, 'npm', 'run', script, '--', ...args].join(' ');
}

/** @param line a script and its arguments, the last of which takes the seed. */
function tool(name: string, weight: number, line: string): Part {
  const [script, ...args] = line.split(' ');
  return { name, weight, command: (seed) => ({ script: script!, args: [...args, `${seed}`] }) };
}

function tests(
  name: string,
  weight: number,
  [script, ...args]: readonly string[],
  more = {},
): Part {
  const command = (seed: number): Command => ({
    script: script!,
    args,
    environment: { ...more, QUEEN_TEST_SEED: `${seed}` },
  });
  return { name, weight, command };
}
