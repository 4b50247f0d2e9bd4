// Runs a feature with a payload and a deadline through the whole engine. It is added to both lists by mocks.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { describe, expect, test, vi } from 'vitest';
import { EngineRestorer } from '../engine-restorer.ts';
import { FEATURES } from '../features.ts';
import { liveRanges } from '../testing/live-ranges.ts';
import { dump, EngineDriver } from '../testing.ts';
import { FeatureSet } from './feature-set.ts';

vi.mock('../../../protocol/src/features.ts', async (original) => {
  const { field } = await vi.importActual('../../../protocol/src/records/field.ts');
  const { storedRecord } = await vi.importActual('../../../protocol/src/records/stored-record.ts');
  const { text, uint } = field;
  const reminders = {
    commands: [
      {
        kind: 'remind',
        outcome: storedRecord('remind', { dueUs: uint }),
        priority: 'store',
        growsDisk: true,
        clusterVersion: 1,
      },
    ],
    effects: [
      storedRecord('reminderSet', {
        name: text,
        dueUs: uint,
        index: uint,
        from: uint,
        toExclusive: uint,
      }),
      storedRecord('reminderFired', { name: text }),
    ],
  };
  return { FEATURES: [...(await original()).FEATURES, reminders] };
});

vi.mock('../features.ts', async (original) => {
  class Reminders extends Map {
    constructor() {
      super();
    }
  }
  const rows = (state) => [...state.feature(Reminders).values()];
  const reminders = {
    commands: {
      remind(context, { name, text, delayUs }) {
        const { entryIndex: index, nowUs } = context.state;
        const from = context.payload.length;
        context.payload.raw(text);
        const dueUs = nowUs + delayUs;
        context.emit({
          kind: 'reminderSet',
          name,
          dueUs,
          index,
          from,
          toExclusive: from + text.length,
        });
        return { kind: 'remind', dueUs };
      },
    },
    effects: {
      reminderSet: {
        apply: (state, effect) => state.feature(Reminders).set(effect.name, effect),
        livePayload: (state, { name, from, toExclusive }, index) =>
          state.feature(Reminders).get(name)?.index === index ? [{ from, toExclusive }] : [],
      },
      reminderFired: {
        apply: (state, { name }) => state.feature(Reminders).delete(name),
        livePayload: null,
      },
    },
    checkpoint: rows,
    dump: (state) => rows(state).map((row) => `reminder ${JSON.stringify(row)}`),
    digest: (state) => rows(state).length,
    background: [
      {
        nextUs: (state) => Math.min(...rows(state).map(({ dueUs }) => dueUs)),
        planItem(context) {
          if (context.isDiskFull) return 'blocked';
          const due = rows(context.state).find(({ dueUs }) => dueUs <= context.state.nowUs);
          if (due === undefined) return 'idle';
          context.emit({ kind: 'reminderFired', name: due.name });
          return 'planned';
        },
      },
    ],
  };
  return { FEATURES: [...(await original()).FEATURES, reminders] };
});

const remind = (name = 'a') => ({
  kind: 'remind',
  name,
  text: encodeUtf8('hello'),
  delayUs: 5_000_000,
});
const reminders = (engine) => dump(engine).filter((line) => line.startsWith('reminder'));
const planDue = (driver) => driver.cycle(() => driver.engine.planDue());

function piecesOf(frozen) {
  const pieces = [...frozen.pieces()].filter((piece) => piece.length > 0);
  frozen.release();
  return pieces;
}

function restore({ payloads, limits }, pieces) {
  const restorer = new EngineRestorer({ payloads, limits });
  for (const piece of pieces) restorer.accept(piece);
  return restorer.finish();
}

describe('a listed feature', () => {
  test('is planned on the leader and applied on a replica', () => {
    const driver = new EngineDriver();
    expect(driver.plan(remind('\uD800'))).toEqual({
      kind: 'remind',
      dueUs: driver.nowUs + 5_000_000,
    });
    expect(reminders(driver.replica)).toEqual([expect.stringContaining('"name":"\\ud800"')]);
  });

  test('gives a repeated request its first outcome, and refuses the key for another command', () => {
    const driver = new EngineDriver();
    const request = { words: driver.mintId(), isClientKey: true };
    const plan = (command) => driver.cycle(() => driver.engine.plan(command, request));
    const first = plan(remind());
    const entryCount = driver.entries.length;
    expect(plan(remind())).toEqual(first);
    expect(plan({ kind: 'deleteQueue', queue: 'q' })).toMatchObject({ code: 'bad_request' });
    expect(driver.entries).toHaveLength(entryCount);
  });

  test('keeps its payload from being purged until it lets go of it', () => {
    const driver = new EngineDriver();
    driver.plan(remind());
    const entry = driver.entries.at(-1);
    const live = () =>
      liveRanges(driver.replica.state, entry).map(({ from, toExclusive }) =>
        decodeUtf8(entry.payload.subarray(from, toExclusive)),
      );
    expect(live()).toEqual(['hello']);
    driver.wait(5);
    planDue(driver);
    expect(live()).toEqual([]);
  });

  test('is called at its deadline and not before', () => {
    const driver = new EngineDriver();
    const { dueUs } = driver.plan(remind());
    driver.wait(4);
    planDue(driver);
    expect(driver.engine.nextDeadlineUs()).toBe(dueUs);
    driver.wait(1);
    planDue(driver);
    expect(driver.engine.nextDeadlineUs()).toBe(Infinity);
  });

  test('is tried again after a pause when it is due and can do nothing', () => {
    const driver = new EngineDriver();
    driver.plan(remind());
    driver.wait(5);
    driver.isDiskFull = true;
    planDue(driver);
    expect(driver.engine.nextDeadlineUs()).toBe(driver.nowUs + 100_000);
    driver.isDiskFull = false;
    driver.wait(0.1);
    planDue(driver);
    expect(reminders(driver.replica)).toEqual([]);
  });

  test('is restored from a checkpoint as it was when the state was frozen', () => {
    const driver = new EngineDriver();
    driver.plan({ kind: 'declareEphemeral', queue: 'q', options: '{}' });
    driver.cycle(() => {
      for (let i = 0; i < 200; i += 1) driver.plan(remind(`${i}`.padEnd(500)));
    });
    const before = dump(driver.engine);
    const frozen = driver.engine.freeze();
    driver.plan(remind('later'));
    const pieces = piecesOf(frozen);
    expect(pieces.length).toBeGreaterThan(1);
    const restored = restore(driver, pieces);
    expect(dump(restored)).toEqual(before);
    restored.apply(driver.entries.at(-1));
    expect(restored.digest()).toBe(driver.engine.digest());
    expect(() => restore(driver, [pieces[0], Uint8Array.of(10)])).toThrow(
      'featureRecords where 201 were',
    );
  });

  test('raises the checkpoint version only while it has rows', () => {
    const driver = new EngineDriver({}, 1);
    const version = () => piecesOf(driver.engine.freeze())[0][1];
    driver.plan({ kind: 'declareEphemeral', queue: 'q', options: '{}' });
    expect(version()).toBe(5);
    driver.plan(remind());
    expect(version()).toBe(6);
    driver.wait(5);
    planDue(driver);
    expect(version()).toBe(5);
  });

  test('has a different digest on a replica whose state differs', () => {
    const driver = new EngineDriver();
    driver.replica.state.features.apply(driver.replica.state, {
      kind: 'reminderSet',
      name: 'stray',
      dueUs: 0,
    });
    driver.checksRows = false;
    expect(() => driver.plan(remind())).toThrow(/digest/);
  });
});

describe('the list', () => {
  test('must handle everything that the protocol declares, once', () => {
    expect(() => new FeatureSet(FEATURES.slice(0, -1))).toThrow('no engine feature handles remind');
    expect(() => new FeatureSet([...FEATURES, FEATURES[0]])).toThrow('two engine features');
  });
});
