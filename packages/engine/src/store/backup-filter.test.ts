import { EFFECT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { FEATURES } from '../features.ts';

test("the filter of backups knows every feature's effect that has a payload", () => {
  const effects = FEATURES.flatMap((feature) => Object.entries(feature.effects));
  const withPayload = effects.filter(([, { livePayload }]) => livePayload !== null);
  expect(withPayload.map(([kind]) => kind)).toEqual([
    'timerPut',
    String(EFFECT.LANE_APPENDS),
    'kafkaBatchStaged',
    'jobData',
  ]);
});
