// What the other workspaces use of @queen-ts/cli.

export { switchSites } from './commands/standby-switch.ts';
export { CliError } from './conventions/exit.ts';
export type { CliHost } from './host.ts';
export { processStreams } from './process-streams.ts';
export { runCli } from './program.ts';
