// Runs before every test file: fast-check would draw a new seed for each property that names none.

import * as fc from 'fast-check';
import { testSeed } from './seeds.ts';

fc.configureGlobal({ seed: testSeed() });
