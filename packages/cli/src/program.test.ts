import { expect, test } from 'vitest';
import type { BrokerLaunch } from './host.ts';
import { runCli } from './program.ts';

async function run(args: string[], { env = {}, brokerExitCode = 0 } = {}) {
  const result = { out: '', error: '', launches: [] as BrokerLaunch['env'][] };
  const exitCode = await runCli(args, {
    version: '1.2.3',
    env,
    writeOut: (text) => void (result.out += text),
    writeError: (text) => void (result.error += text),
    runBroker: (launch) => {
      result.launches.push(launch.env);
      if (brokerExitCode === 0) launch.onReady?.('http://127.0.0.1:1234');
      return Promise.resolve(brokerExitCode);
    },
  });
  return { ...result, exitCode };
}

test('--version prints the version alone', async () => {
  expect(await run(['--version'])).toMatchObject({ out: '1.2.3\n', exitCode: 0 });
});

test('--help lists the commands, and no command is wrong usage', async () => {
  const help = await run(['--help']);
  expect(help.out).toMatch(/Usage: queen-ts[^]*\n {2}dev [^]*\n {2}serve /);
  expect(help.exitCode).toBe(0);
  expect(await run([])).toMatchObject({ error: help.out, exitCode: 1 });
});

test('serve passes the environment on unchanged and returns the exit code of the broker', async () => {
  const env = { PORT: '7000', LOG_LEVEL: 'debug' };
  const result = await run(['serve'], { env, brokerExitCode: 3 });
  expect(result).toEqual({ out: '', error: '', launches: [env], exitCode: 3 });
});

test('options override variables', async () => {
  const { launches } = await run(['serve', '--port', '0', '--dir', 'x'], { env: { PORT: '7000' } });
  expect(launches).toEqual([{ PORT: '0', QUEEN_RAFT_DIR: 'x' }]);
});

test('dev is strict and on loopback whatever the environment says', async () => {
  const env = { QUEEN_BIND_ADDR: '0.0.0.0', QUEEN_STRICT: 'false' };
  const { launches, out } = await run(['dev'], { env });
  expect(launches).toMatchObject([{ QUEEN_BIND_ADDR: '127.0.0.1', QUEEN_STRICT: 'true' }]);
  expect(out).toContain("new Queen('http://127.0.0.1:1234')");
});

test.each([
  [['--kafka'], {}, undefined],
  [['--kafka', '19092'], {}, '127.0.0.1:19092'],
  [['--kafka'], { QUEEN_KAFKA_ADDR: '0.0.0.0:9093' }, '127.0.0.1:9093'],
  [[], { QUEEN_KAFKA_EMBEDDED: 'true', QUEEN_KAFKA_ADDR: '[::]:9093' }, '127.0.0.1:9093'],
])('dev %j with %j opens the Kafka port on loopback', async (args, env, address) => {
  const [launch] = (await run(['dev', ...args], { env })).launches;
  expect([launch.QUEEN_KAFKA_EMBEDDED, launch.QUEEN_KAFKA_ADDR]).toEqual(['true', address]);
});

test('dev prints no next steps when the broker does not start', async () => {
  expect(await run(['dev'], { brokerExitCode: 1 })).toMatchObject({ out: '', exitCode: 1 });
});

test.each([
  [['serv'], 'Did you mean serve?'],
  [['serve', '--prot', '1'], 'Did you mean --port?'],
  [['serve', '--port', '65536'], 'from 0 to 65535'],
  [['dev', '--dir', ''], 'Name a directory'],
  [['dev', 'extra'], 'too many arguments'],
])('%j is refused and starts nothing', async (args, message) => {
  const { error, launches, exitCode } = await run(args);
  expect(error).toContain(message);
  expect({ launches, exitCode }).toEqual({ launches: [], exitCode: 1 });
});

test('an unknown subcommand gets the list of those that exist', async () => {
  const { error, exitCode } = await run(['dlq', 'replay', 'orders']);
  expect(error).toMatch(/unknown command 'replay'\nThe commands of dlq are list, .*redrive/);
  expect(exitCode).toBe(1);
});
