// The options of the commands that start a broker. Each overrides one environment variable.

import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';

const PORT_MAX = 65_535;

/** The parsed options. */
export interface BrokerOptions {
  readonly port?: string;
  readonly dir?: string;
}

/** Adds `--port` and `--dir` to `command`. */
export function withBrokerOptions(command: Command): Command {
  return command
    .option('-p, --port <port>', 'HTTP port, 0 for a free one (default: PORT or 6632)', parsePort)
    .option('-d, --dir <path>', 'data directory (default: QUEEN_RAFT_DIR or ./data)', parseDir);
}

/** The variables that the given options set. */
export function brokerVariables({ port, dir }: BrokerOptions): Record<string, string> {
  return {
    ...(port !== undefined && { PORT: port }),
    ...(dir !== undefined && { QUEEN_RAFT_DIR: dir }),
  };
}

/** Checks the value of a port option. */
export function parsePort(text: string): string {
  if (/^\d{1,5}$/.test(text) && Number(text) <= PORT_MAX) return text;
  throw new InvalidArgumentError(`Use a whole number from 0 to ${PORT_MAX}.`);
}

/** The broker reads an empty variable as absent, and would open ./data instead. */
function parseDir(text: string): string {
  if (text.trim() !== '') return text;
  throw new InvalidArgumentError('Name a directory.');
}
