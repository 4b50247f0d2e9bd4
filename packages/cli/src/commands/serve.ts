// `queen-ts serve`: one node in the foreground, as `npm start` runs it in a checkout.

import type { Command } from 'commander';
import { brokerVariables, withBrokerOptions } from '../broker-options.ts';
import type { BrokerOptions } from '../broker-options.ts';
import type { CliContext } from '../host.ts';

const HELP = `
Everything else is set by environment variables, among them:
  QUEEN_BIND_ADDR   address to listen on (default: 127.0.0.1); beyond loopback it needs
                    JWT_ENABLED=true or QUEEN_ALLOW_ANONYMOUS=true
  QUEEN_RAFT_PEERS  members of the cluster, with QUEEN_RAFT_REPLICATOR=raft
  LOG_LEVEL         trace, debug, info, warn, error, fatal or silent
SIGTERM or Ctrl-C shuts the node down gracefully.`;

/** Adds the command. */
export function addServe(program: Command, context: CliContext): void {
  withBrokerOptions(program.command('serve'))
    .description('run a broker node, configured by environment variables')
    .addHelpText('after', HELP)
    .action(async (options: BrokerOptions) => {
      const env = { ...context.env, ...brokerVariables(options) };
      context.setExitCode(await context.runBroker({ env }));
    });
}
