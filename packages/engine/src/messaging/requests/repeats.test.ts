import { hash128, encodeUtf8, parseUuid } from '@queen-ts/base';
import { PUSH_STATUS, readWhere } from '@queen-ts/protocol';
import type { Command, Id128, Outcome, OutcomeOf, RequestId } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import type { Engine } from '../../engine.ts';
import { EngineRestorer } from '../../engine-restorer.ts';
import { ENGINE_LIMITS_DEFAULT } from '../../state/limits.ts';
import { ackCommand, EngineDriver, popCommand, pushCommand } from '../../testing.ts';
import type { PopFields, PushItem } from '../../testing.ts';
import { setMode, take, withShared } from '../../testing/pop-mode.ts';

const HOUR_S = 3600;

/** A driver whose queue has dedup off, so that nothing but the request id protects it. */
function newDriver(): EngineDriver {
  const driver = new EngineDriver();
  driver.configure('q', { dedupWindowSeconds: 0 });
  return driver;
}

function minted(driver: EngineDriver): RequestId {
  return { words: driver.mintId(), isClientKey: false };
}

function clientKey(text: string): RequestId {
  const words = new Uint32Array(4);
  const bytes = encodeUtf8(text);
  hash128(Uint32Array.of(1, 2, 3, 4), bytes, 0, bytes.length, words, 0);
  return { words: [...words] as unknown as Id128, isClientKey: true };
}

function plan(driver: EngineDriver, command: Command, request: RequestId): Outcome {
  return driver.cycle(() => driver.engine.plan(command, request));
}

function push(driver: EngineDriver, items: readonly PushItem[]): Command {
  return pushCommand(items, { idBase: driver.mintId(items.length), hashKey: driver.hashKey });
}

function pop(driver: EngineDriver, fields: PopFields): Command {
  return popCommand(fields, driver.mintId());
}

/** Plans a command twice and expects the same outcome and no second effect, here and on the replica. */
function expectRepeat<K extends Outcome['kind']>(
  driver: EngineDriver,
  command: Command,
  kind: K,
): OutcomeOf<K> {
  const request = minted(driver);
  const first = plan(driver, command, request);
  const entries = driver.entries.length;
  expect(first.kind).toBe(kind);
  expect(plan(driver, command, request)).toEqual(first);
  expect(driver.entries.length).toBe(entries);
  expect(onReplica(driver, command, request)).toEqual(first);
  return first as OutcomeOf<K>;
}

test.each([
  ['leased', {}],
  ['committed on delivery', { autoAck: true }],
  ['of one partition', { partition: 'p' }],
])('a repeated pop says that its group is filtered: %s', (_name, fields) => {
  const driver = newDriver();
  const at = { queue: 'q', group: 'g' };
  driver.plan({
    kind: 'setFilter',
    ...at,
    where: JSON.stringify(readWhere('data > 0')),
    start: 'all',
  });
  driver.push({ queue: 'q', partition: 'p', data: 1 });
  driver.cycle(() => driver.engine.planRoutes());
  const first = expectRepeat(driver, pop(driver, { ...at, ...fields }), 'pop');
  expect(first).toMatchObject({ messageCount: 1, filtered: 'current' });
});

test.each([
  [{ perKey: { concurrency: 2 } }, true],
  [{ total: { concurrency: 2 } }, true],
  [{}, undefined],
])('a repeated pop says whether a limit of its pool counts its lease: %j', (limits, holdsSlots) => {
  const driver = newDriver();
  const at = { queue: 'q', group: 'g' };
  driver.push({ queue: 'q', partition: 'p', data: 1 });
  const definition = { key: '{key}', groups: [at], perKey: {}, total: {}, ...limits };
  driver.plan({ kind: 'setPool', pool: 'p', definition });
  const first = expectRepeat(driver, pop(driver, at), 'pop');
  expect([first.messageCount, first.holdsSlots]).toEqual([1, holdsSlots]);
});

/** What the replica answers if it leads from now on; the command must have no effect there. */
function onReplica(driver: EngineDriver, command: Command, request: RequestId): Outcome {
  return leadOnce(driver.replica, driver.nowUs + 500, command, request);
}

function leadOnce(engine: Engine, nowUs: number, command: Command, request: RequestId): Outcome {
  engine.openCycle({ index: engine.state.closedIndex + 1, nowUs, payloadSizeHint: 0 });
  const outcome = engine.plan(command, request);
  expect(engine.closeCycle()).toBeUndefined();
  return outcome;
}

describe('a repeated request', () => {
  test('of a pop that acked at once gives no message that was removed since', () => {
    const driver = newDriver();
    driver.configure('q', { retentionEnabled: true, completedRetentionSeconds: 10 });
    driver.push([{ queue: 'q' }, { queue: 'q' }]);
    driver.wait(5);
    driver.push({ queue: 'q', data: 'newer' });
    const command = pop(driver, { queue: 'q', autoAck: true });
    const request = minted(driver);
    const first = plan(driver, command, request) as OutcomeOf<'pop'>;
    driver.wait(6);
    driver.cycle(() => driver.engine.planRetention(100));
    const again = plan(driver, command, request) as OutcomeOf<'pop'>;
    expect([first.messageCount, again.messageCount]).toEqual([3, 1]);
    expect(again.claims[0]?.spans).toEqual(first.claims[0]?.spans.slice(1));
    driver.wait(20);
    driver.cycle(() => driver.engine.planRetention(100));
    expect(plan(driver, command, request)).toMatchObject({ messageCount: 0, claims: [] });
  });

  test('under a key of its client is refused, not forgotten, when there are too many', () => {
    const driver = new EngineDriver({ clientRequestBytesMax: 60_000 });
    driver.configure('q', { dedupWindowSeconds: 0 });
    const command = push(driver, [{ queue: 'q' }]);
    const first = plan(driver, command, clientKey('first'));
    const refused = { kind: 'refused', code: 'overloaded' };
    expect(plan(driver, push(driver, [{ queue: 'q' }]), clientKey('late'))).toMatchObject(refused);
    expect(plan(driver, command, clientKey('first'))).toEqual(first);
    driver.wait(700);
    expect(plan(driver, push(driver, [{ queue: 'q' }]), clientKey('late')).kind).toBe('push');
  });

  test('of a push stores nothing again, whatever became of its items', () => {
    const driver = newDriver();
    const whole = push(driver, [
      { queue: 'q', id: 'a' },
      { queue: 'q', partition: 'p' },
      { queue: 'q', id: 'a' },
      { queue: 'q' },
    ]);
    const { statuses } = expectRepeat(driver, whole, 'push');
    const { QUEUED, DUPLICATE } = PUSH_STATUS;
    expect([...statuses]).toEqual([QUEUED, QUEUED, DUPLICATE, QUEUED]);
    driver.push({ queue: 'r', id: 'known' });
    const mixed = push(driver, [
      { queue: 'r', id: 'known' },
      { queue: 'r', id: 'new' },
      { queue: 'r', id: 'known' },
      { queue: 'r' },
    ]);
    expectRepeat(driver, mixed, 'push');
    expect(driver.engine.counters().blocks).toBe(4);
  });

  test('of a push tells again which items were refused', () => {
    const driver = new EngineDriver({ entryBytesMax: 400 });
    const command = push(driver, [
      { queue: 'q', partition: 'small' },
      { queue: 'q', partition: 'large', id: 'x', data: 'x'.repeat(500) },
      { queue: 'q', partition: 'large', id: 'x' },
    ]);
    const { errors } = expectRepeat(driver, command, 'push');
    expect([...errors!.keys()]).toEqual([1, 2]);
  });

  test('of an ack succeeds again where the lease is gone', () => {
    const driver = newDriver();
    driver.push([
      { queue: 'q', id: 'a' },
      { queue: 'q', id: 'b' },
    ]);
    const popped = driver.pop({ queue: 'q' });
    const { partitionNumber: partition, lease } = popped.messages[0]!;
    const command = ackCommand(
      [
        { partition, id: 'a', lease },
        { partition, id: 'b', lease, status: 'failed' },
        { partition, id: 'z', lease },
      ],
      { hashKey: driver.hashKey },
    );
    const { errors, leaseReleased } = expectRepeat(driver, command, 'ack');
    expect([errors[0], errors[1], leaseReleased[1]]).toEqual([0, 0, 1]);
  });

  test('of an ack is not taken for the next step of that ack', () => {
    const driver = new EngineDriver({ ackStepCostBytes: 1 });
    driver.push(['a', 'b', 'c'].map((id) => ({ queue: 'q', partition: id, id })));
    const { lease, messages } = driver.pop({ queue: 'q', group: 'g', batch: 3, partitions: 0 });
    const items = messages.map(({ id, partitionNumber: partition }) => ({ partition, id, lease }));
    const command = ackCommand(items, { group: 'g', hashKey: driver.hashKey });
    const request = minted(driver);
    let outcome = plan(driver, command, request) as OutcomeOf<'ack'>;
    while (outcome.next !== undefined) {
      outcome = plan(driver, { ...command, from: outcome.next }, request) as OutcomeOf<'ack'>;
    }
    expect([...outcome.leaseReleased]).toEqual([1, 1, 1]);
    expect(driver.list()[0]?.messages).toMatchObject({ processing: 0, completed: 3 });
    expect(plan(driver, command, request)).toEqual(outcome);
  });

  test('of a pop under a lease gets the same messages while the lease lives', () => {
    const driver = newDriver();
    driver.push(['a', 'b', 'c'].flatMap((partition) => Array(3).fill({ queue: 'q', partition })));
    const command = pop(driver, { queue: 'q', partitions: 2, batch: 5 });
    const first = expectRepeat(driver, command, 'pop');
    expect(first.messageCount).toBe(5);
    driver.release(first.leaseId);
    const again = plan(driver, command, minted(driver)) as OutcomeOf<'pop'>;
    expect(again.messageCount).toBe(5);
    expect(again.claims[0]?.deliveryAttempt).toBe(1);
  });

  test('of a pop of many appends gets all of them, also where none of their places is in memory', () => {
    const driver = newDriver();
    driver.checksRows = false;
    for (let i = 0; i < 1500; i += 1) driver.push({ queue: 'q' });
    const readsBefore = driver.replica.state.blocks.reads;
    const repeated = expectRepeat(driver, pop(driver, { queue: 'q', batch: 2000 }), 'pop');
    expect(repeated.messageCount).toBe(1500);
    // More than a pop would read before it takes what it has found.
    const reads = driver.replica.state.blocks.reads - readsBefore;
    expect(reads).toBeGreaterThan(ENGINE_LIMITS_DEFAULT.headersReadMax);
  });

  test('of a conflating pop gets the newest message of its lease', () => {
    const driver = newDriver();
    driver.push([{ queue: 'q' }, { queue: 'q' }]);
    const command = pop(driver, { queue: 'q', group: 'g', conflation: true });
    expect(expectRepeat(driver, command, 'pop')).toMatchObject({
      messageCount: 1,
      conflation: true,
    });
  });

  test('of a pop that commits on delivery gets the messages that nobody else can get', () => {
    const driver = newDriver();
    driver.push([{ queue: 'q' }, { queue: 'q', partition: 'p' }]);
    const command = pop(driver, { queue: 'q', partitions: 0, autoAck: true });
    expect(expectRepeat(driver, command, 'pop').messageCount).toBe(2);
  });

  test('of a transaction commits once', () => {
    const driver = newDriver();
    driver.push({ queue: 'q', id: 'a' });
    const popped = driver.pop({ queue: 'q', group: 'g' });
    const { partitionNumber: partition, lease } = popped.messages[0]!;
    const { hashKey } = driver;
    const acks = [ackCommand([{ partition, id: 'a', lease }], { group: 'g', hashKey })];
    const pushed = pushCommand([{ queue: 'q' }], { idBase: driver.mintId(), hashKey });
    const transactionId = driver.mintId();
    expectRepeat(driver, { kind: 'transaction', transactionId, acks, push: pushed }, 'transaction');
    const onlyAcks = { kind: 'transaction', transactionId, acks, push: undefined } as const;
    expect(plan(driver, onlyAcks, minted(driver)).kind).toBe('rolledBack');
  });

  test('of the control plane gets the first answer', () => {
    const driver = newDriver();
    driver.push({ queue: 'q', id: 'a' });
    driver.push({ queue: 'q', partition: 'p', id: 'b' });
    const popped = driver.pop({ queue: 'q', partitions: 0, batch: 2 });
    driver.ack(
      popped.messages.map(({ id, lease, partitionNumber: partition }) => {
        return { partition, id, lease, status: 'dlq' } as const;
      }),
    );
    const [letter] = driver.deadLetters();
    const replay = {
      kind: 'replayDeadLetter',
      id: letter!.deadLetterId,
      queue: 'elsewhere',
      partition: undefined,
      messageId: driver.mintId(),
    } as const;
    expect(expectRepeat(driver, replay, 'replayDeadLetter').result).toBe('moved');
    const purge = { kind: 'purgeDeadLetters', queue: 'q', group: undefined } as const;
    expect(expectRepeat(driver, purge, 'deletedDeadLetters').deleted).toBe(1);
    const seek = {
      kind: 'seek',
      queue: 'q',
      partition: undefined,
      group: 'g',
      target: { kind: 'end' },
    } as const;
    expect(expectRepeat(driver, seek, 'seek').partitionsUpdated).toBe(2);
    setMode(driver, { group: 'shared' });
    driver.pop({ queue: 'q', group: 'shared' });
    const ended = { revoked: 1, clearedSettled: 0 };
    const shared = { ...seek, group: 'shared' };
    expect(expectRepeat(driver, shared, 'seek')).toMatchObject({ partitionsUpdated: 2, ended });
    driver.pop({ queue: 'q', group: 'g' });
    const subscribe = { kind: 'subscribe', group: 'g', fromUs: 5 } as const;
    expect(expectRepeat(driver, subscribe, 'subscribe').queuesUpdated).toBe(1);
    const remove = { kind: 'deleteGroup', queue: 'q', group: 'g', withRegistration: true } as const;
    expect(expectRepeat(driver, remove, 'deleteGroup').registrationDeleted).toBe(true);
    const pause = { kind: 'maintenance', requests: 'pop', paused: true } as const;
    expect(expectRepeat(driver, pause, 'maintenance').popPaused).toBe(true);
    const declare = { kind: 'declareEphemeral', queue: 'e', options: '{}' } as const;
    expect(expectRepeat(driver, declare, 'declareEphemeral').wasDeclared).toBe(false);
    const configure = {
      kind: 'configure',
      queue: 'new',
      mode: 'merge',
      options: { priority: 3 },
      queueId: driver.mintId(),
    } as const;
    expect(expectRepeat(driver, configure, 'configure').options.priority).toBe(3);
    expect(expectRepeat(driver, { kind: 'deleteQueue', queue: 'q' }, 'deleteQueue').existed).toBe(
      true,
    );
  });
});

describe('the memory of requests', () => {
  test('lasts a minute for ids of nodes, ten for keys of clients', () => {
    const driver = newDriver();
    const byNode = { command: push(driver, [{ queue: 'q' }]), request: minted(driver) };
    const byClient = { command: push(driver, [{ queue: 'q' }]), request: clientKey('k') };
    const storedBy = ({ command, request }: typeof byNode): number => {
      const before = driver.engine.counters().blocks;
      plan(driver, command, request);
      return driver.engine.counters().blocks - before;
    };
    expect([storedBy(byNode), storedBy(byClient)]).toEqual([1, 1]);
    driver.wait(59);
    expect([storedBy(byNode), storedBy(byClient)]).toEqual([0, 0]);
    driver.wait(2);
    expect([storedBy(byNode), storedBy(byClient)]).toEqual([1, 0]);
    driver.wait(538);
    expect(storedBy(byClient)).toBe(0);
    driver.wait(2);
    expect(storedBy(byClient)).toBe(1);
  });

  test('gives a client’s repeat the ids of its first attempt', () => {
    const driver = newDriver();
    const request = clientKey('k');
    const items = [{ queue: 'q' }, { queue: 'q' }];
    const first = plan(driver, push(driver, items), request);
    expect(plan(driver, push(driver, items), request)).toEqual(first);
  });

  test('refuses a client’s key for another request', () => {
    const driver = newDriver();
    const request = clientKey('k');
    plan(driver, push(driver, [{ queue: 'q' }]), request);
    for (const command of [
      push(driver, [{ queue: 'q' }, { queue: 'q' }]),
      push(driver, [{ queue: 'q' }, { queue: 'q', partition: 'p' }]),
      { kind: 'deleteQueue', queue: 'q' } as const,
    ]) {
      expect(plan(driver, command, request)).toMatchObject({
        kind: 'refused',
        code: 'bad_request',
      });
    }
  });

  test('holds nothing of requests without effects', () => {
    const driver = newDriver();
    driver.push({ queue: 'r', id: 'x' });
    const command = push(driver, [{ queue: 'r', id: 'x' }]);
    expect(plan(driver, command, minted(driver))).toMatchObject({ statuses: Uint8Array.of(1) });
    expect(driver.engine.counters().recentRequests).toBe(0);
  });

  test('is part of a checkpoint', () => {
    const driver = newDriver();
    const command = push(driver, [{ queue: 'q' }]);
    const requests = [minted(driver), clientKey('k')];
    const outcomes = requests.map((request) => plan(driver, command, request));
    const frozen = driver.engine.freeze();
    const { payloads, limits } = driver;
    const restorer = new EngineRestorer({ payloads, limits });
    for (const piece of frozen.pieces()) restorer.accept(piece);
    frozen.release();
    const restored = restorer.finish();
    expect(restored.counters().recentRequests).toBe(2);
    requests.forEach((request, i) => {
      const nowUs = driver.nowUs + 1000 + i;
      expect(leadOnce(restored, nowUs, command, request)).toEqual(outcomes[i]);
    });
  });

  test('is forgotten by replicas too', () => {
    const driver = newDriver();
    plan(driver, push(driver, [{ queue: 'q' }]), minted(driver));
    driver.wait(HOUR_S);
    driver.push({ queue: 'q' });
    expect(driver.replica.counters().recentRequests).toBe(0);
  });
});

describe('a request whose last step has no effect', () => {
  /** Takes one message back, with a step for each of those in flight. */
  function reclaim(driver: EngineDriver, id: Id128, betweenSteps = (): unknown => undefined) {
    const command = {
      kind: 'reclaim',
      queue: 'q',
      group: 'g',
      partition: undefined,
      worker: undefined,
      messages: Uint32Array.from(id),
      reason: '',
    } as const;
    const request = clientKey('k');
    let outcome = plan(driver, command, request) as OutcomeOf<'reclaim'>;
    while (outcome.next !== undefined) {
      betweenSteps();
      const step = { ...command, from: outcome.next, countedBefore: outcome.released };
      outcome = plan(driver, step, request) as OutcomeOf<'reclaim'>;
    }
    return { command, outcome };
  }

  function withThreeInFlight(): { readonly driver: EngineDriver; readonly first: Id128 } {
    const driver = withShared(3, {}, { ackStepCostBytes: 1 });
    return { driver, first: parseUuid(take(driver, 3).messages[0]!.messageId)! };
  }

  test('is remembered for what the steps before it did, by replicas too', () => {
    const { driver, first } = withThreeInFlight();
    const { command, outcome } = reclaim(driver, first);
    expect(outcome.released).toBe(1);
    expect(take(driver, 3).messages).toHaveLength(1);
    expect(reclaim(driver, first).outcome).toEqual(outcome);
    expect(take(driver, 3).messages).toEqual([]);
    expect(onReplica(driver, command, clientKey('k'))).toEqual(outcome);
  });

  test('is finished when other keys fill the memory after its first effect', () => {
    const driver = withShared(3, {}, { ackStepCostBytes: 1, clientRequestBytesMax: 60_000 });
    const first = parseUuid(take(driver, 3).messages[0]!.messageId)!;
    let keyCount = 0;
    const { outcome } = reclaim(driver, first, () => {
      const other = () => push(driver, [{ queue: 'other' }]);
      while (plan(driver, other(), clientKey(`k${keyCount}`)).kind !== 'refused') keyCount += 1;
    });
    expect(keyCount).toBeGreaterThan(0);
    expect(outcome).toMatchObject({ kind: 'reclaim', released: 1 });
    expect(reclaim(driver, first).outcome).toEqual(outcome);
  });

  test('stays out of the log when no step had one', () => {
    const { driver } = withThreeInFlight();
    const entryCount = driver.entries.length;
    reclaim(driver, driver.mintId());
    expect(driver.entries).toHaveLength(entryCount);
  });

  test('is not remembered as a success when its queue went meanwhile', () => {
    const { driver, first } = withThreeInFlight();
    expect(reclaim(driver, first, () => driver.deleteQueue('q')).outcome.found).toBe(false);
    expect(reclaim(driver, first).outcome.found).toBe(false);
  });
});

test('a full memory refuses only the resends whose outcome it may have evicted', () => {
  const driver = newDriver();
  driver.checksRows = false;
  const { state } = driver.engine;
  const command = push(driver, [{ queue: 'q' }]);
  const early = { ...minted(driver), sinceUs: state.nowUs };
  expect(plan(driver, command, early).offsets[0]).toBe(0);
  const large = new Uint8Array(ENGINE_LIMITS_DEFAULT.outcomeBytesMax);
  for (const engine of [driver.engine, driver.replica])
    for (let id = 1; id <= 4; id += 1)
      engine.state.mintedRequests.insert([0, 0, 0, id], large, state.nowUs);
  expect(plan(driver, command, early)).toMatchObject({ kind: 'refused', code: 'outcome_unknown' });
  const late = { ...minted(driver), sinceUs: state.nowUs + 1 };
  expect(plan(driver, command, late).offsets[0]).toBe(1);
});
