import { encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT, JOB_LIMITS } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineDriver, jobsCommand } from '../../../testing.ts';
import { Jobs } from '../records/state.ts';
import { NO_BOOKS, NO_HISTORY } from './history.ts';
import { refuseEvent, refuseSent } from './limits.ts';

const MIB = 1024 * 1024;

const entry = (kind: string, bytes = 20, more = {}) => ({
  kind,
  json: new Uint8Array(bytes),
  ...more,
});
const ENTRIES = {
  long: entry('step', 9000),
  run: entry('step'),
  spared: entry('start', 20, { isSpared: true }),
  note: entry('note'),
  failure: entry('failure'),
  blocked: entry('blocked'),
  undoAttempt: entry('undoAttempt'),
  late: entry('start', 20, { hasUndo: true }),
  cancelCalls: entry('cancelCalls'),
  abort: entry('abort'),
  undo: entry('undo'),
};

/** Runs `ask` in a planner, for a job whose history has these numbers. */
function judge(numbers: object, books: object, ask) {
  const driver = new EngineDriver();
  driver.plan(jobsCommand([{ id: 'a' }], driver.mintId()));
  const { state } = driver.engine;
  const history = {
    ...NO_HISTORY,
    steps: 2,
    openChildren: 1,
    ...numbers,
    books: { ...NO_BOOKS, ...books },
  };
  const job = { ...state.feature(Jobs).find(DEFAULT_TENANT, 'a'), history };
  const context = { state, limits: { entryBytesMax: MIB }, within: () => undefined };
  return ask(context, job);
}

const refusedAt = (numbers: object, books = {}): string =>
  judge(numbers, { owed: 1, ...books }, (context, job) =>
    Object.keys(ENTRIES).filter((name) => refuseSent(context, job, [ENTRIES[name]])),
  ).join(' ');

test('a full history refuses steps first, and the entries that end a job never', () => {
  const forward = 'long run spared note';
  expect(refusedAt({ steps: 10_000, length: 100_000, bytes: 64 * MIB })).toBe('');
  expect(refusedAt({ steps: 11_000 })).toBe('long run spared');
  expect(refusedAt({ bytes: 80 * MIB })).toBe('long');
  expect(refusedAt({ bytes: 96 * MIB })).toBe(forward);
  expect(refusedAt({ length: 110_000 })).toBe(forward);
  expect(refusedAt({ length: 220_000 })).toBe(`${forward} failure blocked undoAttempt`);
  expect(refusedAt({ length: 330_000 })).toMatch(/late cancelCalls$/);
  expect(refusedAt({ length: 330_000 }, { owed: 0, marks: 1 })).toMatch(/abort undo$/);
});

test('a full quota refuses no entry that winds a job up', () => {
  const refused = judge({}, { owed: 1 }, (context, job) => {
    const full = { ...context, within: () => ({ code: 'quota_exceeded' }) };
    return Object.keys(ENTRIES).filter((name) => refuseSent(full, job, [ENTRIES[name]]));
  });
  expect(refused.join(' ')).toBe('long run spared note failure');
});

test('events and steps do not take the room of each other', () => {
  const events = { events: JOB_LIMITS.historyEvents, eventBytes: 64 * MIB };
  const event = (context, job) => refuseEvent(context, job, { json: encodeUtf8('{}') })?.code;
  expect(refusedAt({ length: 110_000, bytes: 128 * MIB }, events)).toBe('');
  expect(judge({ steps: 11_000, length: 110_000, bytes: 96 * MIB }, {}, event)).toBeUndefined();
  expect(judge({}, { events: events.events }, event)).toBe('history_full');
  expect(judge({}, { eventBytes: events.eventBytes }, event)).toBe('history_full');
});
