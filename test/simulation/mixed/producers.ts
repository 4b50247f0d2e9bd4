// Scripts that store messages: pushes, conditional appends and their repeats, links, delays and timers.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/base';
import { readLinkSources, withOriginals } from '@queen-ts/engine';
import type { PushItem } from '@queen-ts/engine/testing';
import {
  ANY_OFFSET,
  PUSH_STATUS,
  SEALING,
  StoredMessages,
  withLinkedMessages,
} from '@queen-ts/protocol';
import type { Access, Outcome, ScheduleOperation } from '@queen-ts/protocol';
import type { PartitionFacts } from '../facts/ledger.ts';
import { DEFAULTS, GROUP, read, SOURCES, submit } from './scene.ts';
import type { Scene, Script } from './scene.ts';

/** Pushes a few messages, now and then with a delay. */
export function* push(scene: Scene): Script {
  const { dice } = scene;
  const queue = dice.chance(0.05) ? scene.queue() : scene.source();
  const items = Array.from({ length: dice.between(1, 4) }, () => scene.item(queue, scene.entity()));
  const delays = dice.chance(0.1) && {
    delays: Float64Array.from(items, () => dice.pick([0, 50_000, 900_000])),
  };
  checkStored(scene, items, yield* submit({ ...scene.push(items), ...delays }));
}

/**
 * Appends events under the condition on one of them. It repeats the request as a client does that has lost the
 * response, sometimes after another writer's append. The events without a condition may also have no id.
 */
export function* append(scene: Scene): Script {
  const { dice, host } = scene;
  const [queue, partition] = [scene.source(), scene.entity()];
  const tail = scene.partition(queue, partition)?.values.length ?? 0;
  const first = dice.chance(0.8) ? tail : dice.below(tail + 2);
  const count = dice.between(1, 3);
  const guarded = dice.chance(0.7) ? 0 : dice.below(count);
  const items = Array.from({ length: count }, (_, i): PushItem => {
    const { id, ...item } = scene.item(queue, partition, first + i);
    return i === guarded || dice.chance(0.5) ? { ...item, id } : item;
  });
  const expectedOffsets = Float64Array.from(items, (_, i) =>
    i === guarded ? first + i : ANY_OFFSET,
  );
  for (let tries = dice.between(1, 2); tries > 0; tries -= 1) {
    const outcome = yield* submit({ ...scene.push(items), expectedOffsets });
    checkStored(scene, items, outcome);
    const status = outcome?.kind === 'push' ? outcome.statuses[guarded] : undefined;
    if (status === PUSH_STATUS.QUEUED) host.count('conditionMet');
    if (status === PUSH_STATUS.DUPLICATE) host.count('conditionRepeated');
    if (status === PUSH_STATUS.CONFLICT) host.count('conditionFailed');
    if (tries > 1 && dice.chance(0.5)) yield* submit(scene.push([scene.item(queue, partition)]));
  }
}

/** Pushes one id to two default partitions, with or without delays. `timers` has the keys of those that are pending. */
export function* repeatWithPriority(scene: Scene, timers: ReadonlySet<string>): Script {
  const { dice, host } = scene;
  const queue = scene.source();
  const [before, startUs, { id }] = [scene.liveQueue(queue), host.nowUs(), scene.item(queue, '')];
  function* send(): Script<string | undefined> {
    const command = scene.push([{ ...scene.item(queue, dice.pick(DEFAULTS)), id }]);
    const outcome = yield* submit({
      ...command,
      ...(dice.chance(0.4) && { delays: Float64Array.of(900_000) }),
    });
    if (outcome?.kind !== 'push') return undefined;
    const isNew = [PUSH_STATUS.QUEUED, PUSH_STATUS.SCHEDULED].some(
      (it) => it === outcome.statuses[0],
    );
    return isNew ? formatUuid([...outcome.messageIds] as unknown as Id128) : undefined;
  }
  const first = yield* send();
  if (first === undefined || (yield* send()) === undefined) return;
  const isKept =
    [...timers].some((key) => key.includes(first)) ||
    DEFAULTS.map((name) => scene.partition(queue, name)).some((it) =>
      it?.messages.slice(it.logStart).some((message) => message.id === first),
    );
  const windowSeconds = before === scene.liveQueue(queue) ? before?.options.dedupWindowSeconds : 0;
  if (isKept && (host.nowUs() - startUs) / 1e6 + 60 < (windowSeconds ?? 0))
    host.violate('the default partitions share their ids', `${queue} takes ${id} twice`);
}

/** Links one of the newest messages of a partition into a source. */
export function* link(scene: Scene): Script {
  if (scene.dice.chance(0.3)) return yield* linkAndReturn(scene);
  const from = scene.partition(scene.queue(), scene.entity());
  if (from !== undefined) yield* linkFrom(scene, from, scene.entity());
}

/** Links a message with a generated id into another source and back. */
function* linkAndReturn(scene: Scene): Script {
  const { host } = scene;
  const [queue, other] = SOURCES as [string, string];
  const partition = scene.entity();
  const { id: _, ...item } = scene.item(queue, partition);
  const offsetIn = (it: PartitionFacts): number =>
    it.messages.findIndex(({ data }) => data[0] === (item.data as number[])[0]);
  yield* submit(scene.push([item]));
  const home = scene.partition(queue, partition);
  if (home === undefined) return;
  const options = host.ledger.optionsOf(home.number);
  const there = yield* linkAt(scene, home, offsetIn(home), { queue: other, partition });
  const away = scene.partition(other, partition);
  if (!isStored(there) || away === undefined) return;
  if (!isStored(yield* linkAt(scene, away, offsetIn(away), { queue, partition }))) return;
  if (home.isRemoved || home.logStart > offsetIn(home)) return;
  const ageUs = home.createdUs.at(-1)! - home.createdUs[offsetIn(home)]!;
  // The receiving node's clock decides, so a message near the end of the window may be stored again.
  if (
    host.ledger.optionsOf(home.number) === options &&
    ageUs / 1e6 + 60 < options.dedupWindowSeconds
  )
    host.violate('a link that returns is a duplicate', `${queue}/${partition} has a second copy`);
}

/** Links one of the newest messages of `from` into a partition of a source. */
export function* linkFrom(
  scene: Scene,
  from: PartitionFacts,
  partition: string,
  access?: Access,
): Script<Outcome | undefined> {
  const offset = Math.max(0, from.messages.length - scene.dice.between(1, 3));
  return yield* linkAt(scene, from, offset, { queue: scene.source(), partition }, access);
}

/** Reads the source and then submits its copy, as the receiving node does. */
function* linkAt(
  scene: Scene,
  from: PartitionFacts,
  offset: number,
  to: Pick<PushItem, 'queue' | 'partition'>,
  access?: Access,
): Script<Outcome | undefined> {
  const id = from.messages[offset]?.transactionId;
  if (id === undefined) return undefined;
  const links = [{ position: 0, from: from.number, offset, transactionId: id, group: GROUP.web }];
  const command = { ...scene.push([{ ...to, id }]), links };
  const found = yield* read((view) => readLinkSources(view, links), {
    open: (sources, { payloads }) => {
      const stored = new StoredMessages(payloads);
      const messages = sources.map(
        (it) => it && { ...it, message: stored.read(it.spans[0]!, it.number) },
      );
      // The stored bytes are only lent.
      for (const it of messages)
        if (it) it.message = { ...it.message, headers: Uint8Array.from(it.message.headers) };
      return { push: withLinkedMessages(command, messages), messages };
    },
  });
  if (found?.result === undefined) return undefined;
  const { push: filled, messages: linked } = found.result;
  const checked = yield* read((view) => withOriginals(view, filled, linked));
  if (checked?.result === undefined) return undefined;
  const transactionId = scene.mint();
  const outcome = yield* submit(
    { kind: 'transaction', transactionId, acks: [], push: checked.result },
    access,
  );
  if (isStored(outcome)) scene.host.count('mixedLinkStored');
  return outcome;
}

function isStored(outcome: Outcome | undefined): boolean {
  return outcome?.kind === 'transaction' && outcome.push?.statuses[0] === PUSH_STATUS.QUEUED;
}

/** A timer for a new message. Its transaction id starts with the name of its partition. */
export function timerFor(
  scene: Scene,
  timer: { readonly queue: string; readonly partition: string; readonly timerKey: string },
): ScheduleOperation {
  const { id, data } = scene.item(timer.queue, timer.partition);
  return {
    op: 'schedule',
    ...timer,
    delayUs: scene.dice.pick([0, 300_000, 2_000_000, 2_000_000]),
    txn: `${timer.partition} ${id}`,
    headers: new Uint8Array(0),
    payload: encodeUtf8(JSON.stringify(data)),
    sealing: SEALING.WAIVED,
  };
}

/** Sets a timer, and sometimes fires it early. */
export function* setTimer(scene: Scene): Script {
  const address = { queue: scene.queue(), timerKey: `t${scene.dice.below(3)}` };
  const operations = [timerFor(scene, { ...address, partition: scene.entity() })];
  yield* submit({ kind: 'timers', operations, idBase: scene.mint(), producerSub: null });
  if (scene.dice.chance(0.3)) yield* submit({ kind: 'fireTimer', ...address });
}

/** Each message that was confirmed is at its offset, in a partition that may have been removed since. */
function checkStored(scene: Scene, items: readonly PushItem[], outcome: Outcome | undefined): void {
  if (outcome?.kind !== 'push') return;
  items.forEach(({ queue, partition, data }, i) => {
    if (outcome.statuses[i] !== PUSH_STATUS.QUEUED) return;
    const [offset, [value]] = [outcome.offsets[i]!, data as number[]];
    const isThere = scene.host.ledger.everyPartition.some(
      (it) => it.queue === queue && it.name === partition && it.values[offset] === value,
    );
    if (!isThere)
      scene.host.violate('confirmed messages are stored', `${value} is not at offset ${offset}`);
  });
}
