// The entry point of @queen-ts/cli.

export { processStreams } from './process-streams.ts';
export { runCli } from './program.ts';
export type { BrokerLaunch, CliHost } from './host.ts';
