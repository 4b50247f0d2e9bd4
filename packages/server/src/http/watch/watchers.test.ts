import { Writable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { Watchers } from './watchers.ts';

const MIB = 1024 * 1024;

function start() {
  const clock = { nowUs: 0, wallUs: () => clock.nowUs, monotonicUs: () => 0 };
  const read = vi.fn(async (requests) =>
    requests.map(({ offset }) => ({
      log: 'a-1',
      offset,
      events: new Uint8Array(0),
      hasMore: false,
    })),
  );
  const watchers = new Watchers({ onChange: () => {}, count: () => {}, read }, clock);
  const add = (
    events: Uint8Array,
    write: Writable['_write'],
    untilUs = Infinity,
    caller?: string,
  ) => {
    const sink = new Writable({ write });
    watchers.add(
      { key: 'k', sink, waits: true, untilUs, session: undefined, caller },
      { log: 'a-1', offset: 1, events, hasMore: true },
    );
    return sink;
  };
  return { clock, read, add, watchers };
}

test('a reader that takes nothing gets no further page, and the oldest is disconnected beyond the budget', async () => {
  const { read, add } = start();
  const events = new Uint8Array(20 * MIB);
  const sinks = Array.from({ length: 5 }, () => add(events, () => {}));
  expect(sinks.map(({ destroyed }) => destroyed)).toEqual([true, false, false, false, false]);
  await new Promise(setImmediate);
  expect(read).not.toHaveBeenCalled();
  for (const sink of sinks) sink.destroy();
});

test('an idle watch gets a comment every 30 s, and ends when its token expires', () => {
  vi.useFakeTimers();
  try {
    const { clock, add } = start();
    const written: string[] = [];
    const sink = add(
      new Uint8Array(0),
      (chunk, _, done) => (written.push(String(chunk)), done()),
      1,
    );
    vi.advanceTimersByTime(60_000);
    expect([written.slice(1), sink.writableEnded]).toEqual([[':\n\n', ':\n\n'], false]);
    clock.nowUs = 1;
    vi.advanceTimersByTime(1000);
    expect(sink.writableEnded).toBe(true);
  } finally {
    vi.useRealTimers();
  }
});

test('beyond the budget, the caller with the most unsent bytes loses a watch, though another has waited longer', () => {
  const { add } = start();
  const stall = (mib, caller) => add(new Uint8Array(mib * MIB), () => {}, Infinity, caller);
  const sinks = [stall(1, 'quiet'), ...Array.from({ length: 5 }, () => stall(20, 'noisy'))];
  expect(sinks.map(({ destroyed }) => destroyed)).toEqual([
    false,
    true,
    false,
    false,
    false,
    false,
  ]);
  for (const sink of sinks) sink.destroy();
});

test("a caller's page is read before most of the 1,000 that another has asked for", async () => {
  const { read, watchers } = start();
  const ask = (key, caller) => watchers.firstPage({ key, log: '', offset: 0 }, caller);
  await Promise.all([...Array.from({ length: 1000 }, () => ask('n', 'noisy')), ask('q', 'quiet')]);
  expect(
    read.mock.calls.flatMap(([requests]) => requests).findIndex(({ key }) => key === 'q'),
  ).toBe(1);
});
