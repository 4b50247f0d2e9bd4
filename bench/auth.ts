// Push throughput with JWT on against JWT off, for HS256 and RS256. Pushes hold one message, where the
// cost of a request weighs most. The three brokers take turns, so that all see the same machine.
//
//   npm run bench:auth -- --runs 3 --seconds 5 --json auth.json

import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { SignJWT } from 'jose';
import { conclude } from './bars/conclude.ts';
import { withNode } from './bars/single-node.ts';
import type { Figure } from './figure.ts';
import { median } from './statistics.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const GENERATOR = fileURLToPath(new URL('push-throughput.ts', import.meta.url));
const LOAD = ['--batch=1', '--connections=64', '--partitions=1000', '--json'];

/** A broker and the token that it accepts. */
interface Target {
  readonly name: string;
  readonly url: string;
  readonly token: string;
  /** Requests a second, one for each round. */
  readonly rates: number[];
}

const { runs, seconds, json } = readToolOptions(
  'npm run bench:auth -- [options]',
  {
    runs: { type: 'string', default: '3', what: 'rounds; the figure is their median' },
    seconds: { type: 'string', default: '5', what: 'length of each measurement of a round' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    runs: wholeNumber('runs', values.runs, 1),
    seconds: wholeNumber('seconds', values.seconds, 1),
    json: values.json,
  }),
);

const secret = randomBytes(32).toString('hex');
const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
const setups = [
  { name: 'off', token: '', environment: {} },
  {
    name: 'HS256',
    token: await unsigned('HS256').sign(Buffer.from(secret)),
    environment: { JWT_ENABLED: 'true', JWT_SECRET: secret },
  },
  {
    name: 'RS256',
    token: await unsigned('RS256').sign(privateKey),
    environment: { JWT_ENABLED: 'true', JWT_ALGORITHM: 'RS256', JWT_PUBLIC_KEY: pem },
  },
];

await startThenMeasure([]);

function unsigned(alg: string): SignJWT {
  const claims = { sub: 'bench-producer', role: 'write-only' };
  return new SignJWT(claims).setProtectedHeader({ alg }).setIssuedAt().setExpirationTime('1d');
}

/** Starts the brokers that `started` lacks, one inside the other, so that each is removed in any case. */
function startThenMeasure(started: readonly Target[]): Promise<void> {
  const setup = setups[started.length];
  if (setup === undefined) return measure(started);
  const { name, token, environment } = setup;
  return withNode(({ url }) => startThenMeasure([...started, { name, token, url, rates: [] }]), {
    environment,
  });
}

async function measure(targets: readonly Target[]): Promise<void> {
  // The first load creates the partitions and compiles the hot path.
  for (const target of targets) await throughput(target, 1);
  for (let round = 0; round < runs; round += 1) {
    // Each round begins with another broker.
    const first = round % targets.length;
    for (const target of [...targets.slice(first), ...targets.slice(0, first)]) {
      target.rates.push(await throughput(target, seconds));
      process.stderr.write(`JWT ${target.name}: ${target.rates.at(-1)} requests/s\n`);
    }
  }
  const [off, ...others] = targets;
  const details = Object.fromEntries(targets.map(({ name, rates }) => [name, rates]));
  conclude({ figures: others.map((target) => figureOf(target, off!)), details }, json);
}

async function throughput({ url, token }: Target, lengthSeconds: number): Promise<number> {
  const args = [GENERATOR, `--url=${url}`, `--seconds=${lengthSeconds}`, ...LOAD];
  const env = { ...process.env, QUEEN_TOKEN: token };
  const { stdout } = await promisify(execFile)(process.execPath, args, { env });
  return (JSON.parse(stdout) as { readonly requestsPerSecond: number }).requestsPerSecond;
}

function figureOf({ name, rates }: Target, off: Target): Figure {
  return {
    name: `push with ${name} ÷ without JWT`,
    bar: { kind: 'atLeast', value: 0.9 },
    measured: median(rates) / median(off.rates),
    unit: '',
    note: `medians of ${runs} rounds: ${median(rates)} and ${median(off.rates)} requests/s`,
  };
}
