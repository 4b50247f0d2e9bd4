// The scripts of a tenant's operator: options and routes, removals, and repairs.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { findEntity, readCopyHolders, readDeadLetters, readSharedHolders } from '@queen-ts/engine';
import { popCommand, setModeCommand } from '@queen-ts/engine/testing';
import { CONSUMPTION, SEALING } from '@queen-ts/protocol';
import type { Command, ConfigureCommand, QueueOptionsPatch } from '@queen-ts/protocol';
import { FILTERS } from './consumers.ts';
import { anyOptions, presetOptions } from './options.ts';
import { timerFor } from './producers.ts';
import {
  ENTITIES,
  GROUP,
  QUEUES,
  read,
  READERS,
  remove,
  SOURCES,
  submit,
  TENANT,
} from './scene.ts';
import type { Scene, Script } from './scene.ts';

export const SCHEDULE = 'tick';

export function configureCommand(
  scene: Scene,
  queue: string,
  options: QueueOptionsPatch,
): ConfigureCommand {
  return { kind: 'configure', queue, mode: 'merge', options, queueId: scene.mint() };
}

/** No queue or group has this name. */
const GONE = 'gone';

const CONDITIONAL_KINDS = new Set(['configure', 'seek', 'setMode', 'setLimits', 'setPause']);

/** Submits a change, sometimes only for the queue that an earlier one saw, or for a name that does not exist. */
function* submitChange(scene: Scene, command: Command): Script {
  const { dice, host, seenIds } = scene;
  if (!CONDITIONAL_KINDS.has(command.kind) || dice.chance(0.6)) {
    yield* submit(command);
    return;
  }
  const names = command as { queue: string; group?: string | undefined };
  const queue = dice.chance(0.1) ? GONE : names.queue;
  const group = names.group && dice.chance(0.2) ? GONE : names.group;
  const liveId = (): string | undefined => {
    const live = scene.liveQueue(queue);
    return live && formatUuid(live.id);
  };
  const queueId = seenIds.get(queue) ?? liveId();
  const isGone = queue === GONE || group === GONE || queueId !== liveId();
  seenIds.set(queue, liveId());
  const ifExists = { queue, group, queueId };
  const outcome = yield* submit({
    ...command,
    queue,
    ...(group && { group }),
    ifExists,
  } as Command);
  const isRefused = outcome?.kind === 'refused' && outcome.code === 'precondition_failed';
  const isThere = group === undefined && queueId !== undefined && queueId === liveId();
  const groups = host.ledger.groupsOf(scene.liveQueue(queue)?.queue ?? 0);
  if (
    (isGone && outcome !== undefined && outcome.kind !== 'refused') ||
    (isThere && isRefused) ||
    scene.liveQueue(GONE) ||
    groups.some(({ name }) => name === GONE)
  )
    host.violate(
      'a conditional change needs its queue and group, and creates neither',
      `${command.kind} of ${JSON.stringify(ifExists)} gets ${outcome?.kind}`,
    );
}

export function* configure(scene: Scene): Script {
  const { dice } = scene;
  const command = dice.chance(0.5)
    ? configureCommand(scene, scene.source(), presetOptions(dice))
    : configureCommand(scene, scene.queue(), anyOptions(dice));
  yield* submitChange(scene, dice.chance(0.1) ? { ...command, mode: 'replace' } : command);
}

/** Creates, changes or ends a route. */
export function* route(scene: Scene): Script {
  const { dice } = scene;
  const start = dice.pick(['all', 'now'] as const);
  if (dice.chance(0.15)) {
    const where = FILTERS[dice.chance(0.7) ? 1 : 2]!;
    yield* submit({ kind: 'setFilter', queue: scene.queue(), group: GROUP.some, where, start });
    return;
  }
  const queue = dice.chance(0.95) ? dice.pick(READERS) : scene.source();
  const names = new Set(Array.from({ length: dice.between(1, 2) }, () => scene.queue()));
  const from = [...names].map((it) => ({ queue: it, where: dice.pick(FILTERS) }));
  const change = dice.chance(0.05)
    ? { from: null, partitionBy: undefined, start: undefined }
    : { from, partitionBy: dice.chance(0.2) ? 'data.3' : 'same', start };
  const options = dice.chance(0.2) ? { deadLetterNoticeQueue: scene.queue() } : {};
  yield* submit({
    ...configureCommand(scene, queue, options),
    route: { ...change, where: undefined },
  });
}

/** Sets a quota that refuses pushes and stalls routes, or lifts it. */
export function* setQuota({ dice }: Scene): Script {
  const limits = { maxQueues: undefined, maxBytes: undefined, maxMessagesPerSecond: undefined };
  const limit = dice.pick([
    { maxBytes: 1 },
    { maxBytes: 20_000 },
    { maxQueues: 3 },
    { maxMessagesPerSecond: 20 },
  ]);
  const quota = dice.chance(0.5) ? { enabled: true, ...limits, ...limit } : undefined;
  yield* submit({ kind: 'setQuota', tenant: TENANT, quota }, null);
}

/** Lets each reader read another source, and leaves no room for the copies of timers, which fire whatever the quota. */
export function* stallRoutes(scene: Scene): Script {
  for (const [i, queue] of READERS.entries()) {
    const from = [{ queue: SOURCES[i]!, where: FILTERS[0] }];
    const change = { from, where: undefined, partitionBy: 'same', start: 'all' } as const;
    yield* submit({ ...configureCommand(scene, queue, {}), route: change });
  }
  const operations = SOURCES.map((queue) => ({
    ...timerFor(scene, { queue, partition: scene.entity(), timerKey: 'stall' }),
    delayUs: 300_000,
  }));
  yield* submit({ kind: 'timers', operations, idBase: scene.mint(2), producerSub: null });
  const quota = {
    enabled: true,
    maxBytes: 1,
    maxQueues: undefined,
    maxMessagesPerSecond: undefined,
  };
  yield* submit({ kind: 'setQuota', tenant: TENANT, quota }, null);
}

export function* purge(scene: Scene): Script {
  const queue = scene.queue();
  const withDeadLetters = scene.dice.chance(0.5);
  yield* remove(scene, [queue], { kind: 'purgeQueue', queue, withDeadLetters, isDryRun: false });
}

/** Erases an entity in a queue and then in its readers, as the receiving node does with `keepCopies`. */
export function* erase(scene: Scene): Script {
  const [first, partition] = [scene.queue(), scene.entity()];
  const holders = yield* read(function* (view) {
    const { same } = yield* readCopyHolders(view, first);
    const shared = yield* readSharedHolders(view, { queue: first, partition }, same);
    return same.filter((it) => !shared.includes(it));
  });
  for (const queue of [first, ...(holders?.result ?? [])]) {
    const before = scene.partition(queue, partition);
    const found = yield* read((view) => findEntity(view, partition, { queue, limit: 1 }));
    if (found?.result === undefined) return;
    const { counts, inLanes = [], inTraces = [] } = found.result[0] ?? {};
    const command = {
      kind: 'erase',
      queue,
      partition,
      counts,
      inLanes: [...inLanes],
      inTraces,
    } as const;
    if ((yield* remove(scene, [queue], command))?.kind !== 'erase') return;
    if (before?.isRemoved === false)
      scene.host.violate('an erasure removes its entity', `${queue}/${partition} is still there`);
    if (before && [...scene.deliveredCopies.values()].flat().includes(before.number))
      scene.host.violate(
        'an erasure removes its entity',
        `a job that ran in ${queue}/${partition} is still there`,
      );
    if (before !== undefined) scene.host.count('mixedErased');
  }
}

/** Deletes a queue, a group or the tenant. Other scripts use their names again. */
export function* deleteSomething(scene: Scene): Script {
  const { dice } = scene;
  const queue = scene.queue();
  if (dice.chance(0.1)) {
    for (const it of QUEUES) scene.removals.set(it, (scene.removals.get(it) ?? 0) + 1);
    while ((yield* submit({ kind: 'deleteTenant', tenant: TENANT }, null)) === undefined);
    for (const it of QUEUES) scene.removals.set(it, scene.removals.get(it)! - 1);
  } else if (dice.chance(0.5)) {
    yield* submit({ kind: 'deleteQueue', queue, ...(dice.chance(0.7) && { isForced: true }) });
  } else {
    const group = dice.pick(Object.values(GROUP));
    const numberOf = (name: string): number | undefined => scene.liveQueue(name)?.queue;
    const [source, hidden] = [numberOf(queue), numberOf(`${queue}\u0001${group}`)];
    yield* remove(scene, [queue], {
      kind: 'deleteGroup',
      queue,
      group,
      withRegistration: dice.chance(0.8),
    });
    // Only the deletion of the tenant frees the name, and that removes the queue too.
    if (
      hidden !== undefined &&
      (yield* popsUnfiltered(scene, queue, group)) &&
      numberOf(queue) === source
    )
      scene.host.violate('a grant for a filtered group opens no plain one', `${queue}/${group}`);
  }
}

/** Whether a narrowed caller may pop as a plain group. It names a partition that does not exist, so nothing changes. */
function* popsUnfiltered(scene: Scene, queue: string, group: string): Script<boolean> {
  const grant = {
    kind: 'queue',
    name: queue,
    partition: '*',
    group,
    key: '*',
    ops: ['consume'],
  } as const;
  const access = { tenant: TENANT, grants: [queue], narrowing: { id: group, layers: [[grant]] } };
  const outcome = yield* submit(
    popCommand({ queue, group, partition: 'none' }, scene.mint()),
    access,
  );
  return (
    outcome?.kind === 'pop' && outcome.filtered === undefined && outcome.emptyReason !== 'paused'
  );
}

/** Replays or deletes dead letters. */
export function* handleDeadLetter(scene: Scene): Script {
  const { dice } = scene;
  const found = yield* read((view) => readDeadLetters(view, { limit: 1 }));
  const missing = { id: scene.mint(), queue: scene.queue(), partitionNumber: 1, transactionId: '' };
  const [letter = missing] = found?.result?.deadLetters ?? [];
  const { id, queue, partitionNumber: partition, transactionId } = letter;
  const replay = {
    kind: 'replayDeadLetter',
    id,
    queue: undefined,
    partition: undefined,
    onlyFailedGroup: dice.chance(0.3) ? undefined : false,
    messageId: scene.mint(),
    sealing: SEALING.WAIVED,
  } as const;
  const searched = { after: 0, before: Number.MAX_SAFE_INTEGER };
  yield* submit(
    dice.pick<Command>([
      replay,
      { kind: 'redrive', queue, replays: [replay], searched, rest: undefined },
      { kind: 'discard', queue, ids: [id], rest: undefined },
      { kind: 'deleteDeadLetters', partition, transactionId },
      { kind: 'purgeDeadLetters', queue, group: undefined },
    ]),
  );
}

/** Pauses, limits, resumes or repairs a group. */
export function* control(scene: Scene): Script {
  const { dice } = scene;
  const at = { queue: scene.queue(), group: dice.pick([GROUP.work, GROUP.some, GROUP.web]) };
  const partition = scene.entity();
  const pause = dice.chance(0.5)
    ? { by: 'ops', reason: undefined, durationMs: dice.pick([300, 60_000]) }
    : undefined;
  const rate = { count: 10, perMs: 1000, burst: 2 };
  const limits = {
    rate: dice.chance(0.5) ? rate : undefined,
    partitionRate: undefined,
    maxInFlight: 3,
  };
  yield* submitChange(
    scene,
    dice.pick<Command>([
      { kind: 'setPause', ...at, group: dice.chance(0.3) ? undefined : at.group, pause },
      { kind: 'pausePartition', ...at, partition, pause },
      { kind: 'setLimits', ...at, limits },
      { kind: 'retryGroup', ...at },
      { kind: 'repair', ...at, partition, action: 'retry', offset: undefined, error: '' },
    ]),
  );
}

/** Moves the group `ops`, or changes its mode. */
export function* moveGroup(scene: Scene): Script {
  const { dice, host } = scene;
  const at = { queue: scene.queue(), group: GROUP.ops };
  const partition = scene.entity();
  const fromUs = host.nowUs() - dice.pick([0, 1_000_000, 60_000_000]);
  const action = dice.pick(['skip', 'dlq'] as const);
  const mode = dice.pick([CONSUMPTION.POP, CONSUMPTION.ORDERED]);
  const position = {
    ...at,
    partition,
    offset: dice.pick([0, 0, 1, 2]),
    subscriptionMode: 'all',
  } as const;
  const positions = { kind: 'positions', positions: [position] };
  yield* submitChange(
    scene,
    dice.pick<Command>([
      { kind: 'seek', ...at, partition: undefined, target: { kind: 'instant', atUs: fromUs } },
      { kind: 'seek', ...at, partition, target: { kind: 'end' } },
      { kind: 'subscribe', group: GROUP.ops, fromUs },
      {
        kind: 'transaction',
        transactionId: scene.mint(),
        acks: [],
        push: undefined,
        riders: [positions],
      },
      { kind: 'repair', ...at, partition, action, offset: undefined, error: 'repaired' },
      setModeCommand({ ...at, mode, inFlight: 'force' }),
      {
        kind: 'reclaim',
        ...at,
        partition: undefined,
        worker: undefined,
        messages: undefined,
        reason: '',
      },
    ]),
  );
}

/** Uses a feature that stores something beside a queue's messages. */
export function* useFeature(scene: Scene): Script {
  const { dice } = scene;
  const [queue, partition] = [scene.source(), scene.entity()];
  const none = new Uint8Array(0);
  const payload = encodeUtf8(JSON.stringify(scene.item(queue, partition).data));
  const timing = { cron: '', timezone: 'UTC', everyMs: 1000, missed: 'latest' } as const;
  const definition = {
    ...timing,
    queue,
    partition,
    headers: none,
    priority: partition === ENTITIES[0] ? 5 : undefined,
    payload,
    fingerprint: none,
    producerSub: undefined,
  };
  const event = {
    traceId: undefined,
    transactionId: 'x1',
    names: ['n'],
    eventType: 'info',
    data: '1',
    messageId: null,
    consumerGroup: null,
    worker: null,
  };
  const stream = {
    name: 'sum',
    sourceQueue: queue,
    sinkQueue: undefined,
    configHash: 'h',
    reset: false,
  };
  const number = scene.partition(queue, partition)?.number;
  const claim = { queryId: 'sum', group: GROUP.ops, partitions: [number ?? 1], leaseSeconds: 1 };
  yield* submit(
    dice.pick<Command>([
      { kind: 'schedule', op: 'put', name: SCHEDULE, definition, sealing: SEALING.WAIVED },
      {
        kind: 'schedule',
        op: dice.pick(['pause', 'resume', 'run', 'delete'] as const),
        name: SCHEDULE,
      },
      { kind: 'trace', partition: number, event, mintedId: scene.mint(), retentionSeconds: 2 },
      { kind: 'registerStream', ...stream, mintedId: scene.mint() },
      { kind: 'claimStream', ...claim, leaseId: scene.mint() },
      { kind: 'deleteStream', query: 'sum' },
      { kind: 'declareEphemeral', queue: 'live', options: dice.chance(0.5) ? '{}' : undefined },
    ]),
  );
}
