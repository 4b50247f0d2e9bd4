// Which site a client in workerd chooses, and how long that takes, on virtual time.

import { expect, onTestFinished, test, vi } from 'vitest';
import { LOOK_MS, Sites } from './sites.ts';

vi.mock('../platform/isolation.ts', () => ({ ISOLATES_REQUESTS: true, callScope: () => ':1' }));

/** The first site stays writable. The other has been promoted, and responds after `delayMs`. */
function twoSites(url: string, delayMs: number) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const state = { delayMs, hasMoved: false };
  const request = (to: string, timeoutMs = 2000) => {
    const [generation, ms] = to === url ? [1, state.delayMs] : [0, 0];
    const text = JSON.stringify({ raft: { link: { role: 'primary', generation } } });
    const response = ms < timeoutMs ? { text } : undefined;
    return new Promise((resolve) => setTimeout(resolve, Math.min(ms, timeoutMs), response));
  };
  const settings = { urls: ['a'], standbyUrls: [url], timers: { now: () => Date.now() } };
  const client = () =>
    new Sites(settings as never, { request } as never, () => (state.hasMoved = true));
  return { state, client };
}

async function durationOf(look: Promise<void> | undefined): Promise<number> {
  const startMs = Date.now();
  const [endMs] = await Promise.all([
    Promise.resolve(look).then(() => Date.now()),
    vi.runAllTimersAsync(),
  ]);
  return endMs - startMs;
}

test('a new client finds a promoted site that is slow', async () => {
  const { state, client } = twoSites('slow', 500);
  await durationOf(client().beforeRequest());
  expect(state.hasMoved).toBe(true);
});

test('a silent site gets the whole timeout once a minute, whichever client asks', async () => {
  const { state, client } = twoSites('silent', Infinity);
  expect(await durationOf(client().beforeRequest())).toBe(2000);
  state.delayMs = 500;
  expect(await durationOf(client().beforeRequest())).toBe(300);
  vi.advanceTimersByTime(60_000);
  await durationOf(client().beforeRequest());
  expect(state.hasMoved).toBe(true);
});

test('a failed request waits for a site that a short probe has just missed', async () => {
  const { state, client } = twoSites('returning', Infinity);
  await durationOf(client().beforeRequest());
  state.delayMs = 500;
  const sites = client();
  await durationOf(sites.beforeRequest());
  await durationOf(sites.look(LOOK_MS));
  expect(state.hasMoved).toBe(true);
});
