// What only the other workspace packages need from @queen-ts/cli. Any release may change it.

export { applyFiles } from './configuration/apply.ts';
export { switchSites } from './commands/standby-switch.ts';
export { CliError } from './conventions/exit.ts';
