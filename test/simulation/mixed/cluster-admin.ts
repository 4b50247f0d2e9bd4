// The scripts of a cluster's administrator. What they stop for all tenants, they start again at once.

import type { Command } from '@queen-ts/protocol';
import { insist, submit, TENANT } from './scene.ts';
import type { Scene, Script } from './scene.ts';

const NO_LIMITS = {
  maxRows: undefined,
  maxBytes: undefined,
  maxTimers: undefined,
  maxTimerHorizonSeconds: undefined,
  maxReadsPerSecond: undefined,
  maxWritesPerSecond: undefined,
  maxQueries: undefined,
};

/** The commands that stop something, or that start it again. */
function stops(isOn: boolean): Command[] {
  const quota = isOn ? { enabled: true, ...NO_LIMITS, maxTimers: 1 } : undefined;
  return [
    { kind: 'setFence', isFenced: isOn, successors: [], isForced: false },
    { kind: 'maintenance', requests: 'push', paused: isOn },
    { kind: 'maintenance', requests: 'pop', paused: isOn },
    { kind: 'setSwitches', timersSchedule: !isOn, timersFire: !isOn },
    { kind: 'setFeatureQuota', tenant: TENANT, feature: 'kv', quota },
    { kind: 'setLogHold', name: 'standby', afterIndex: isOn ? 1 : undefined },
  ];
}

export function* stopBriefly({ dice }: Scene): Script {
  const chosen = dice.below(stops(true).length);
  yield* submit(stops(true)[chosen]!, null);
  yield* insist(stops(false)[chosen]!);
}

/** Starts everything again, because a request that was given up may have arrived late. */
export function* startAll(): Script {
  for (const command of stops(false)) yield* insist(command);
  yield* insist({ kind: 'setQuota', tenant: TENANT, quota: undefined });
}

export function* administer({ dice, host }: Scene): Script {
  const key = {
    op: 'create',
    tenant: TENANT,
    name: 'k',
    hash: 'h',
    signingKey: 's',
    policy: '{}',
  } as const;
  const change = dice.pick([{ op: 'block', sub: 'eve', reason: '' }, { op: 'revoke' }] as const);
  // This script is rare, so it sends every command.
  const commands: Command[] = [
    { kind: 'changeKey', id: 'k', change: key },
    { kind: 'changeKey', id: 'k', change },
    { kind: 'rotateReceiptKey', secret: new Uint8Array(32).fill(dice.below(256)) },
    { kind: 'setClock', dateUs: host.nowUs(), mayGoBack: true },
  ];
  for (const command of commands) yield* submit(command, null);
}
