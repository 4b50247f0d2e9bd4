// Jobs over plain HTTP, through a follower with the queue `q` and its group `g`.

import { createTestFollower } from '@queen-ts/server/testing';
import { onTestFinished } from 'vitest';

export const GROUP = '/consumer-groups/g/queues/q';

/** The calls of one caller. A response is its parsed body, with `status` and `text`. */
export function callsOf(fetch, headers = {}) {
  const send = async (method: string, path: string, body?: unknown) => {
    const init = { method, headers, body: typeof body === 'string' ? body : JSON.stringify(body) };
    const response = await fetch(`/api/v1${path}`, init);
    const text = await response.text();
    return { ...(/^[[{]/.test(text) && JSON.parse(text)), status: response.status, text };
  };
  const get = (path: string) => send('GET', path);
  const post = (path: string, body?: unknown) => send('POST', path, body);
  const submit = (...jobs) => post('/jobs', { jobs: jobs.map(itemOf) });
  const pop = async (query = 'batch=100', queue = 'q') => {
    const parameters = new URLSearchParams({
      consumerGroup: 'g',
      wait: 'false',
      ...Object.fromEntries(new URLSearchParams(query)),
    });
    return (await get(`/pop/queue/${queue}?${parameters.toString()}`)).messages ?? [];
  };
  const ack = (message, more = {}) => post('/ack', ackOf(message, more));
  const job = (id: string) => get(`/jobs/${id}`);
  const states = async (ids: string) =>
    (await post('/jobs/read', { ids: ids.split(' ') })).jobs.map(({ state }) => state).join(' ');
  return { send, get, post, submit, pop, ack, job, states };
}

/** A job of `g`. A text is its id, and the id is also its payload. */
export function itemOf(job) {
  const fields = typeof job === 'string' ? { id: job } : job;
  return { queue: 'q', group: 'g', payload: fields.id ?? 1, ...fields };
}

export function ackOf({ transactionId, partitionId, leaseId, consumerGroup }, more = {}) {
  return { transactionId, partitionId, leaseId, consumerGroup, ...more };
}

export function start(options = {}, mode = 'ordered', env = {}, headers = {}) {
  return startOn(createTestFollower, { options, mode, env, headers });
}

export async function startOn(createBroker, { options = {}, mode, env, headers = {} }) {
  const broker = await createBroker({ env: { QUEEN_STRICT: true, ...env } });
  onTestFinished(() => broker.close());
  const fetch = (path, init) => broker.fetch(path, init);
  const calls = callsOf(fetch, headers);
  await calls.post('/configure', { queue: 'q', options });
  if (mode === 'pop')
    await calls.send('PUT', `${GROUP}/mode`, { mode, options: { backoffMs: [0] } });
  return { broker, fetch, clock: broker.clock, ...calls };
}
