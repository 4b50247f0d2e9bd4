// Loaded into Vitest's workers and the brokers of tests. Node saves its compile cache only when a process exits.
// Workers run side by side and most brokers are killed, so each would strip and compile every module again.

import { flushCompileCache } from 'node:module';

const INTERVAL_MS = 1500;

setInterval(() => flushCompileCache(), INTERVAL_MS).unref();
