// A restore to a moment has every write that was acknowledged before it and none that began after it, within the
// error of the members' clocks. Members on virtual time write the chain, and the restore's reader chooses the entries.

import { SeededRng } from '@queen-ts/base';
import { TestMembers } from '@queen-ts/cluster/testing';
import { Engine } from '@queen-ts/engine';
import { expect, it, onTestFinished, vi } from 'vitest';
import { IncrementEncoder } from '../../node/increment.ts';
import { ChainInput } from './chain-input.ts';

const HOUR_US = 3_600_000_000;

async function startChain() {
  const cluster = await TestMembers.start();
  const { time } = cluster;
  const [writes, fulls, increments] = [[], [], []];
  const nowMs = () => time.wallUs() / 1000;
  const deadline = () => time.monotonicUs() + 10_000_000;
  const finish = async (response) => {
    const seen = { isSettled: false };
    void Promise.allSettled([response]).then(() => (seen.isSettled = true));
    while (!seen.isSettled) await time.pass(3000);
    return response;
  };
  const write = async (id) => {
    const it = { name: `write-${writes.length};`, beganMs: nowMs(), ackedMs: Infinity };
    writes.push(it);
    await cluster.push(cluster.member(id), it.name);
    it.ackedMs = nowMs();
  };
  const takeFull = async (id) => {
    const opening = cluster.member(id).backups.open(deadline(), 'a');
    const writing = (async () => {
      for (let i = 0; i < 12; i++) await write(id);
    })();
    const [full] = await finish(Promise.all([opening, writing]));
    fulls.push(full);
    await full.close();
  };
  const follow = async (id) => {
    const encoder = new IncrementEncoder();
    const afterIndex = increments.at(-1)?.lastIndex ?? 0;
    const add = (entry, dateUs) => {
      const payload = Buffer.from(entry.payload);
      for (const it of writes) if (payload.includes(it.name)) it.index = entry.index;
      encoder.add(entry, dateUs);
    };
    const header = await finish(
      cluster.member(id).increments.read({ afterIndex, hold: 'a', deadlineUs: deadline() }, add),
    );
    expect(header.afterTerm).not.toBeNull();
    increments.push({ ...header, bytes: await encoder.finish(header) });
  };
  const restoredIndex = async (atMs) => {
    let index = fulls.findLast(({ momentMs }) => momentMs <= atMs)?.position.index ?? 0;
    const needed = increments.slice(0, increments.findIndex(({ untilMs }) => untilMs >= atMs) + 1);
    const input = new ChainInput(
      framesOf(needed.filter(({ lastIndex }) => lastIndex > index)),
      atMs,
    );
    for await (const { entries } of input.entriesAfter(index)) index = entries.at(-1).index;
    return index;
  };
  /** Restores the moments around each write, and those of the full backups without any increment. */
  const check = async ({ errorMs = 0, missingMs = errorMs, fromMs = 0 } = {}) => {
    const expectMoment = (atMs, index) => {
      const isWrong = (it) =>
        it.index <= index ? Math.floor(it.beganMs) > atMs + errorMs : it.ackedMs < atMs - missingMs;
      expect(writes.filter(isWrong), `at ${atMs}, up to entry ${index}`).toEqual([]);
    };
    await time.pass(1_000_000);
    await follow(1);
    for (const { momentMs, position } of fulls) expectMoment(momentMs, position.index);
    for (const { beganMs, ackedMs } of writes.filter((it) => it.beganMs > fromMs)) {
      for (const atMs of [Math.floor(beganMs) - errorMs - 1, Math.floor(ackedMs) + missingMs + 1])
        expectMoment(atMs, await restoredIndex(atMs));
    }
    expect(cluster.failures).toEqual([]);
  };
  const setClock = (dateUs) =>
    finish(
      cluster.leader.broker.submit(
        { kind: 'setClock', dateUs, mayGoBack: true },
        { deadlineUs: deadline() },
      ),
    );
  await follow(1);
  return {
    cluster,
    time,
    nowMs,
    write: (id) => finish(write(id)),
    takeFull,
    follow,
    check,
    setClock,
  };
}

async function* framesOf(increments) {
  for (const { bytes } of increments) {
    const size = Buffer.alloc(4);
    size.writeUInt32BE(bytes.length);
    yield* [size, bytes, Buffer.alloc(4)];
  }
  yield Buffer.alloc(4);
}

const idOf = (member) => member.local.raftStatus.id;

async function runSeed(seed, steps) {
  const rng = new SeededRng(seed);
  const below = (bound) => rng.u32() % bound;
  const errorMs = [0, 20, 300][seed % 3];
  const { cluster, time, write, takeFull, follow, check, setClock } = await startChain();
  const events = [
    follow,
    takeFull,
    (id) => cluster.restart(id),
    () => cluster.restart(idOf(cluster.leader)),
    () => cluster.restartTogether([1, 2, 3]),
    () => setClock(time.wallUs() + (below(3) * HOUR_US) / 2),
    async () => {
      const { leader } = cluster;
      cluster.isolate(leader);
      await time.pass(3_000_000);
      await write(idOf(cluster.leader));
      cluster.heal(leader);
      await time.pass(3_000_000);
    },
  ];
  for (let step = 0; step < steps; step++) {
    cluster.wallErrorsUs.set(1 + below(3), 1000 * (below(2 * errorMs + 1) - errorMs));
    await events[below(events.length)](1 + below(3));
    for (let count = below(3); count > 0; count--) {
      await write(1 + below(3));
      await time.pass(below(200_000));
    }
  }
  await check({ errorMs });
}

it.each(Array.from({ length: 12 }, (_, seed) => seed))(
  'holds across restarts, elections, clock skew and corrections (seed %i) @slow',
  (seed) => runSeed(seed, 14),
);

it('holds for a member that has restarted after a change of leader, and for a full backup', async () => {
  const { cluster, write, takeFull, follow, check } = await startChain();
  await cluster.restart(idOf(cluster.leader));
  const id = idOf(cluster.followers[0]);
  await write(id);
  await cluster.restart(id);
  await follow(id);
  await takeFull(id);
  await check();
});

it('holds again from the reset of a clock that was ahead', async () => {
  const { cluster, time, nowMs, write, check, setClock } = await startChain();
  for (const id of [1, 2, 3]) cluster.wallErrorsUs.set(id, HOUR_US);
  await setClock(time.wallUs() + HOUR_US);
  await write(1);
  cluster.wallErrorsUs.clear();
  await setClock(time.wallUs());
  const fromMs = nowMs();
  await time.pass(10_000);
  for (const id of [1, 2]) await write(id);
  await check({ fromMs });
});

it('includes no later write among entries without a date, and is exact after the upgrade', async () => {
  // Entries below cluster version 5 have none.
  const openCycle = Reflect.get(Engine.prototype, 'openCycle');
  const undated = vi.spyOn(Engine.prototype, 'openCycle').mockImplementation(function (cycle) {
    openCycle.call(this, { ...cycle, dateUs: undefined });
  });
  onTestFinished(() => undated.mockRestore());
  const { cluster, nowMs, write, follow, check } = await startChain();
  await cluster.restart(idOf(cluster.leader));
  const id = idOf(cluster.followers[0]);
  await write(id);
  await cluster.restart(id);
  await follow(id);
  const fromMs = nowMs();
  undated.mockRestore();
  await cluster.restartTogether([1, 2, 3]);
  await write(id);
  await check({ missingMs: 500 });
  await check({ fromMs });
});
