// `queen-ts dev`: a node for development. It listens on loopback only, refuses input that it would
// otherwise ignore with a warning, and prints the next steps.

import type { Command } from 'commander';
import { brokerVariables, parsePort, withBrokerOptions } from '../broker-options.ts';
import type { BrokerOptions } from '../broker-options.ts';
import type { CliContext } from '../host.ts';

const DEV_VARIABLES = { QUEEN_BIND_ADDR: '127.0.0.1', QUEEN_STRICT: 'true' };

/** Adds the command. */
export function addDev(program: Command, context: CliContext): void {
  withBrokerOptions(program.command('dev'))
    .description('run a broker for development: on loopback, in strict mode')
    .option('--kafka [port]', 'also serve Kafka clients (default port: 9092)', parsePort)
    .action(async (options: BrokerOptions & { readonly kafka?: string | true }) => {
      const variables = { ...brokerVariables(options), ...kafkaVariables(options.kafka, context) };
      const env = { ...context.env, ...variables, ...DEV_VARIABLES };
      const onReady = (url: string): void => context.writeOut(nextSteps(url));
      context.setExitCode(await context.runBroker({ env, onReady }));
    });
}

/** The Kafka port stays on loopback too, also when the environment has turned it on. */
function kafkaVariables(
  flag: string | true | undefined,
  { env }: CliContext,
): Record<string, string> {
  const fromEnvironment = /:(\d+)\W*$/.exec(env['QUEEN_KAFKA_ADDR'] ?? '')?.[1];
  const port = typeof flag === 'string' ? flag : fromEnvironment;
  return {
    ...(flag !== undefined && { QUEEN_KAFKA_EMBEDDED: 'true' }),
    ...(port !== undefined && { QUEEN_KAFKA_ADDR: `127.0.0.1:${port}` }),
  };
}

function nextSteps(url: string): string {
  return `
Development mode: only this machine can connect, and strict mode refuses unknown input with 400.

Next, save this as hello.mjs and run \`node hello.mjs\`:

  import { Queen } from 'queen-ts';

  const queen = new Queen('${url}');
  await queen.queue('hello').send({ text: 'Hello, Queen' });
  await queen.queue('hello').each().consume(async (message) => console.log(message.data));

The console is at ${url}, and the HTTP API is described at ${url}/docs.
Ctrl-C stops the broker and keeps its data.
`;
}
