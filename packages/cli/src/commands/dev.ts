// `queen-ts dev`: a node for development. It listens on loopback only, refuses input that it would
// otherwise ignore with a warning, and prints the next steps.

import type { Command } from 'commander';
import { brokerVariables, withBrokerOptions } from '../broker-options.ts';
import type { BrokerOptions } from '../broker-options.ts';
import type { CliContext } from '../host.ts';

const DEV_VARIABLES = { QUEEN_BIND_ADDR: '127.0.0.1', QUEEN_STRICT: 'true' };

/** Stops DNS rebinding: a web page whose host name resolves to 127.0.0.1. */
const DEV_HOSTS = 'localhost,*.localhost';

/** Adds the command. */
export function addDev(program: Command, context: CliContext): void {
  withBrokerOptions(program.command('dev'))
    .description('run a broker for development: on loopback, in strict mode')
    .action(async (options: BrokerOptions) => {
      const hosts = {
        QUEEN_ALLOWED_HOSTS: context.env['QUEEN_ALLOWED_HOSTS']?.trim() || DEV_HOSTS,
      };
      const env = { ...context.env, ...brokerVariables(options), ...DEV_VARIABLES, ...hosts };
      const onReady = (url: string): void => context.writeOut(nextSteps(url));
      context.setExitCode(await context.runBroker({ env, onReady }));
    });
}

function nextSteps(url: string): string {
  return `
Development mode: only this machine can connect, and strict mode refuses unknown input with 400.

Next, save this as hello.mjs and run \`node hello.mjs\`:

  import { Queen } from 'queen-ts';

  const queen = new Queen('${url}');
  await queen.queue('hello').push([{ data: { text: 'Hello, Queen' } }]);
  await queen.queue('hello').each().consume(async (message) => console.log(message.data));

The console is at ${url}, and the HTTP API is described at ${url}/docs.
Ctrl-C stops the broker and keeps its data.
`;
}
