// Logs and states of released versions mean the same for ever: whoever replays them has the same rows. The
// rows are in a file beside each history; `vitest -u` writes them when `dump` tells more than before, and
// the diff must show nothing else.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ByteReader, parseUuid } from '@queen-ts/base';
import {
  completed,
  Engine,
  ENGINE_LIMITS_DEFAULT,
  EngineRestorer,
  readLinkSources,
} from '@queen-ts/engine';
import { dump, findLinked, MemoryPayloads, pushCommand } from '@queen-ts/engine/testing';
import {
  BlockReader,
  EFFECT,
  EntryHeadReader,
  FEATURE_KINDS,
  KAFKA_ROWS,
  StoredMessages,
} from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';
import { parseHistory } from './history-file.ts';
import type { History } from './history-file.ts';

const NAMES = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.history'));

function readHistory(name: string): History {
  return parseHistory(readFileSync(join(import.meta.dirname, name), 'utf8'));
}

function optionsFor({ entries }: History) {
  const payloads = new MemoryPayloads();
  for (const { index, payload } of entries) payloads.add(index, payload);
  return { payloads, limits: ENGINE_LIMITS_DEFAULT };
}

describe.each(NAMES)('%s', (name) => {
  const history = readHistory(name);

  it('replays to the same digest and rows', async () => {
    const engine = new Engine(optionsFor(history));
    for (const entry of history.entries) engine.apply(entry);
    expect(engine.digest()).toBe(history.digest);
    const rows = join(import.meta.dirname, name.replace('.history', '.rows'));
    await expect(`${dump(engine).join('\n')}\n`).toMatchFileSnapshot(rows);
  });

  it('goes on from its checkpoint to the same rows', () => {
    const options = optionsFor(history);
    const whole = new Engine(options);
    for (const entry of history.entries) whole.apply(entry);
    const restorer = new EngineRestorer(options);
    for (const piece of history.pieces) restorer.accept(piece);
    const restored = restorer.finish();
    const rest = history.entries.filter(({ index }) => index > history.frozenAt);
    expect(rest.length).toBeGreaterThan(0);
    for (const entry of rest) restored.apply(entry);
    expect(restored.digest()).toBe(history.digest);
    expect(dump(restored)).toEqual(dump(whole));
  });

  it('goes on to the same rows after its checkpoint is written in the newest form', () => {
    const options = optionsFor(history);
    const restore = (pieces: Iterable<Uint8Array>): Engine => {
      const restorer = new EngineRestorer(options);
      for (const piece of pieces) if (piece.length > 0) restorer.accept(piece);
      return restorer.finish();
    };
    const engines = [restore(history.pieces), restore(restore(history.pieces).freeze().pieces())];
    for (const engine of engines)
      for (const entry of history.entries) if (entry.index > history.frozenAt) engine.apply(entry);
    expect(engines[1].digest()).toBe(history.digest);
    expect(dump(engines[1])).toEqual(dump(engines[0]));
  });
});

it('the keys of links, which no dump shows, are found in a checkpoint and in the log after it', () => {
  const history = readHistory('cluster-version-6-links.history');
  const options = optionsFor(history);
  const restorer = new EngineRestorer(options);
  for (const piece of history.pieces) restorer.accept(piece);
  const engine = restorer.finish();
  for (const entry of history.entries) if (entry.index > history.frozenAt) engine.apply(entry);
  const view = engine.view(0);
  const ids = { idBase: [0, 0, 0, 0], hashKey: engine.identity!.hashKey };
  for (const queue of ['linked-before', 'linked-after']) {
    const words = pushCommand([{ queue, id: 'same' }], ids).txnHashes;
    const links = [0, 1, 2, 3, 4, 5].map((offset) => ({
      from: { queue, partition: 'links' },
      offset,
    }));
    for (const [offset, { spans, number }] of completed(readLinkSources(view, links)).entries()) {
      const id = parseUuid(new StoredMessages(options.payloads).read(spans[0], number).id);
      const query = { partitionRow: view.scope.partitionRow(number), words, at: 0 };
      expect(findLinked(view.state, view.queueNamed(queue), query, id)).toBe(offset);
    }
  }
});

it("the offsets of a filtered group's originals, which no dump shows, are read from its copies and dead letters", () => {
  const history = readHistory('cluster-version-6-original-offsets.history');
  const options = optionsFor(history);
  const engine = new Engine(options);
  for (const entry of history.entries) engine.apply(entry);
  const { state } = engine;
  const row = engine.view(0).queueNamed('filtered').queueOfGroup('g').partitions.row(0);
  const copies = [0, 1, 2].map((offset) => {
    const record = state.blocks.firstAtOrAfter(row, offset);
    return new BlockReader(options.payloads, record).originalOffset(offset - record.baseOffset);
  });
  expect(copies).toEqual([1, 3, 4]);
  const letters = history.entries.flatMap(({ index, head }) => {
    const [reader, found] = [new EntryHeadReader(head), []];
    for (let it = reader.next(); it !== undefined; it = reader.next()) {
      if (it.kind !== EFFECT.DEAD_LETTER_PUT) continue;
      const address = { entryIndex: index, blockStart: it.recordStart, blockSize: it.blockSize };
      found.push(new BlockReader(options.payloads, address).originalOffset(0));
    }
    return found;
  });
  expect(letters.filter((it) => it !== undefined)).toEqual([1]);
});

it('the ownership rows of Kafka members, which a dump shows as bytes, keep their fields', () => {
  const rows = new Map();
  for (const { head } of readHistory('cluster-version-6-consumer-protocol.history').entries) {
    const reader = new EntryHeadReader(head);
    for (let effect = reader.next(); effect !== undefined; effect = reader.next()) {
      if (effect.kind !== 'kafkaGroupPut') continue;
      const [, id] = Buffer.from(effect.key).toString().split('\0o\0modern\0');
      if (id) rows.set(id, JSON.stringify(KAFKA_ROWS.read(new ByteReader(effect.value))));
    }
  }
  expect([...rows.values()]).toMatchInlineSnapshot(`
    [
      "{"kind":"o","epoch":1,"previousEpoch":0,"assigned":[1114113,1179648,1179649],"revoking":[1114112],"unreported":[],"isAcknowledged":false,"target":[1114113,1179648,1179649],"holders":[],"topicsHash":4269518323,"isOverLimit":false,"boundUs":1800000001085000}",
      "{"kind":"o","epoch":2,"previousEpoch":0,"assigned":[],"revoking":[],"unreported":[],"isAcknowledged":true,"target":[1114112],"holders":["a"],"topicsHash":17000053,"isOverLimit":false,"boundUs":1800000001086000}",
      "{"kind":"o","epoch":3,"previousEpoch":0,"assigned":[1245184],"revoking":[],"unreported":[1245184],"isAcknowledged":false,"target":[1245184],"holders":[],"topicsHash":19000058,"isOverLimit":false,"boundUs":1800000001089000}",
    ]
  `);
});

it('every kind of effect is in some history: record one before a new kind is released', () => {
  const found = new Set<number | string>();
  for (const { head } of NAMES.flatMap((name) => readHistory(name).entries)) {
    const reader = new EntryHeadReader(head);
    for (let effect = reader.next(); effect !== undefined; effect = reader.next()) {
      found.add(effect.kind);
    }
  }
  const missing = Object.entries(EFFECT).filter(([, kind]) => !found.has(kind));
  expect(missing).toEqual([]);
  // A feature's record begins with its kind as text. Some occur only in checkpoints.
  const checkpoints = Buffer.concat(NAMES.flatMap((name) => readHistory(name).pieces));
  expect(
    FEATURE_KINDS.effects.filter((kind) => !found.has(kind) && !checkpoints.includes(kind)),
  ).toEqual([]);
});
