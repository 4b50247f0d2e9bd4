// The command line of the simulator.

import { positiveNumber, readToolOptions, wholeNumber } from '@queen-ts/bench/tool-options';
import { freshSeed } from '../../support/seeds.ts';
import { PROFILES } from '../world/profiles.ts';
import type { ProfileName } from '../world/profiles.ts';

/** What to run. */
export interface SimArguments {
  /** Run exactly this seed. */
  readonly seed: number | undefined;
  readonly seeds: number;
  /** The first of them. */
  readonly base: number;
  /** Stop after this time, however many seeds are left. */
  readonly minutes: number;
  readonly workers: number;
  /** Stop after this many failing seeds. */
  readonly failures: number;
  /** A planted bug to run with; only for replays. */
  readonly mutant: string | undefined;
  readonly profile: ProfileName | undefined;
}

/** Reads the command line of this process; prints usage, or what is wrong, and exits when it is told so. */
export function readArguments(tool: 'sim' | 'sim:mutants'): SimArguments {
  return readToolOptions(
    `npm run ${tool} -- [options]`,
    {
      seed: { type: 'string', what: 'the one seed to run' },
      seeds: { type: 'string', default: '1000', what: 'how many seeds to run' },
      base: { type: 'string', what: 'the first of them; otherwise a random one' },
      minutes: { type: 'string', what: 'stop after this time, however many seeds are left' },
      workers: { type: 'string', default: '1', what: 'threads' },
      failures: { type: 'string', default: '1', what: 'stop after this many failing seeds' },
      mutant: { type: 'string', what: 'planted bug to run with' },
      profile: {
        type: 'string',
        what: `one of ${Object.keys(PROFILES).join(', ')}; the default is current`,
      },
    },
    ({ seed, seeds, base, minutes, workers, failures, mutant, profile }): SimArguments => ({
      seed: seed === undefined ? undefined : wholeNumber('seed', seed, 0),
      seeds: wholeNumber('seeds', seeds, 0),
      base: base === undefined ? freshSeed() : wholeNumber('base', base, 0),
      minutes: minutes === undefined ? Infinity : positiveNumber('minutes', minutes),
      workers: wholeNumber('workers', workers, 1),
      failures: wholeNumber('failures', failures, 1),
      mutant,
      profile: profile === undefined ? undefined : profileName(profile),
    }),
  );
}

function profileName(text: string): ProfileName {
  if (Object.hasOwn(PROFILES, text)) return text as ProfileName;
  throw new Error(`--profile must be one of ${Object.keys(PROFILES).join(', ')}, not "${text}"`);
}
