// `queen-ts/embed`: a durable broker inside the caller's process.

/// <reference lib="esnext.disposable" preserve="true" />

export { startBroker } from './embedded/embedded-broker.ts';
export type { EmbeddedBroker, EmbeddedBrokerOptions } from './embedded/embedded-broker.ts';
