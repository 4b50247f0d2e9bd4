// Runs before every test file: fast-check would draw a new seed for each property that names none.

import * as fc from 'fast-check';
import { testSeed } from './seeds.ts';

// A property fails once `fc.pre` has abandoned a tenth as many cases as it must run.
fc.configureGlobal({ seed: testSeed(), maxSkipsPerRun: 0.1 });
