// `queen-ts/testing`: a broker in memory with a manual clock, for unit tests of producers and workers.

/// <reference lib="esnext.disposable" preserve="true" />

export { createTestBroker } from './embedded/test-broker/create-test-broker.ts';
export type {
  TestBroker,
  TestBrokerOptions,
  TestClock,
} from './embedded/test-broker/interfaces.ts';
