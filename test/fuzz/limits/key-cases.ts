// The limits of the routes for keys and client tokens, by route id.

import { hash } from 'node:crypto';
import { limitCase } from './limit-case.ts';
import type { LimitCase } from './limit-case.ts';
import { authorization, times } from './scene.ts';
import type { Scene } from './scene.ts';

const PATTERN = { max: 256, status: 400 } as const;
const POLICY = { count: { max: 64, status: 400 }, pattern: PATTERN } as const;
const SUB = { max: 255, status: 400 } as const;

const ids = new WeakMap<Scene, string>();
let secretCount = 0;

function newHash(): string {
  secretCount += 1;
  return hash('sha256', `qk_${secretCount}`);
}

function grantsOf({ count, pattern }: Record<keyof typeof POLICY, number>): object[] {
  return times(count, () => ({ queue: 'q'.repeat(pattern), ops: ['read'] }));
}

/** Whether grants stay within a limit on their JSON. */
function within(bytesMax: number) {
  return ({ count, pattern }: Record<keyof typeof POLICY, number>): boolean =>
    count * (pattern + 30) + 100 <= bytesMax;
}

const OF_A_KEY = {
  prepare: async (scene: Scene): Promise<void> => {
    const key = { name: 'k', key_hash: newHash(), grants: grantsOf({ count: 1, pattern: 1 }) };
    const { text } = await scene.send(['POST', '/api/cp/keys', key], authorization());
    ids.set(scene, (JSON.parse(text) as { id: string }).id);
  },
  path: (scene: Scene) => ({ keyId: ids.get(scene) ?? 'none' }),
};

export const KEY_CASES: Readonly<Record<string, readonly LimitCase[]>> = {
  createKey: [
    limitCase({
      limits: { ...POLICY, name: { max: 128, status: 400 } },
      fits: within(16_384),
      body: (scene, sizes) => ({
        name: scene.text(sizes.name),
        key_hash: newHash(),
        grants: grantsOf(sizes),
      }),
    }),
  ],
  setKeyPolicy: [
    limitCase({
      ...OF_A_KEY,
      limits: POLICY,
      fits: within(16_384),
      body: (_, sizes) => ({ grants: grantsOf(sizes) }),
    }),
  ],
  rotateKey: [
    limitCase({
      ...OF_A_KEY,
      limits: { grace: { max: 604_800, status: 400 } },
      body: (_, { grace }) => ({ key_hash: newHash(), grace_seconds: grace }),
    }),
  ],
  blockSubject: [
    limitCase({
      ...OF_A_KEY,
      limits: { sub: SUB, reason: { max: 256, status: 400 } },
      body: (scene, { sub, reason }) => ({ sub: 's'.repeat(sub), reason: scene.text(reason) }),
    }),
  ],
  mintToken: [
    limitCase({
      ...OF_A_KEY,
      limits: { sub: SUB, count: { max: 16, status: 400 }, pattern: PATTERN },
      fits: within(4096),
      body: (scene, sizes) => ({
        key: ids.get(scene),
        sub: 's'.repeat(sizes.sub),
        allow: grantsOf(sizes),
      }),
    }),
  ],
};
