// Push throughput with JWT authentication and without. A push holds one message, because the cost of
// a request then weighs most.

import { generateKeyPairSync, randomBytes } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { SignJWT } from 'jose';
import type { Environment } from '../broker-process.ts';
import { whole } from '../options.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import { closedLoop, prebuiltPushes } from '../runner/loads.ts';
import type { Turn } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';

const RATE = 'pushes (1/s)';

export const benchmark = defineBenchmark({
  what: 'push throughput with HS256 and RS256 tokens, and without',
  options: { seconds: whole(5, 'length of a turn') },
  quick: '--seconds=1',
  measure: async (run, { seconds }) => {
    const secret = randomBytes(32).toString('hex');
    const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
    const hs256 = { JWT_ENABLED: 'true', JWT_SECRET: secret };
    const rs256 = {
      JWT_ENABLED: 'true',
      JWT_ALGORITHM: 'RS256',
      JWT_PUBLIC_KEY: pem,
      JWT_AUDIENCE: '*',
    };
    await run.turns({ seconds }, async (stage) => ({
      'no JWT': await pushes(stage, {}, null),
      HS256: await pushes(stage, hs256, await sign('HS256', Buffer.from(secret))),
      RS256: await pushes(stage, rs256, await sign('RS256', privateKey)),
    }));
    for (const name of ['HS256', 'RS256']) run.ratio(RATE, [name, 'no JWT'], atLeast(0.9));
  },
});

async function pushes(stage: Stage, environment: Environment, token: string | null): Promise<Turn> {
  const node = await stage.node({ environment });
  const load = closedLoop(() => stage.connect(node, { token }), prebuiltPushes(1, 1000));
  return async (seconds) => ({ [RATE]: (await load(seconds)).perSecond });
}

function sign(alg: string, key: Uint8Array | KeyObject): Promise<string> {
  const jwt = new SignJWT({ sub: 'bench-producer', role: 'write-only' });
  return jwt.setProtectedHeader({ alg }).setIssuedAt().setExpirationTime('1d').sign(key);
}
