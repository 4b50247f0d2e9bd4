// The entry point of @queen-ts/cli. It runs on Node 20, as the executable does.

export { processStreams } from './process-streams.ts';
export { runCli } from './program.ts';
export type { BrokerLaunch, CliHost } from './host.ts';
