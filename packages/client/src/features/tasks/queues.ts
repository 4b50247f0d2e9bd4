// Gives the queue of a task its options and its mode. A worker sets them at each start. Any other caller only creates a
// queue that is missing, so that an old instance of a service does not undo a deploy.

import type { ModeState } from '../../admin/responses.ts';
import type { Connection } from '../../core/connection.ts';
import { messageOf } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import type { HttpClient } from '../../http/http-client.ts';
import type { BodyOf } from '../../http/routes.ts';
import { callScope } from '../../platform/isolation.ts';
import { isNew, lookUpOptions } from '../../queue/queue-options.ts';
import { TASK_GROUP } from './definition.ts';
import type { Policy } from './definition.ts';

const MODE = '/api/v1/consumer-groups/:group/queues/:queue/mode';

/** Workers renew their leases, so this is how long the jobs of a dead worker wait. */
const LEASE_SECONDS = 30;

/** For each client: true for the queues that it has seen to, and the requests that are under way. */
const PREPARED = new WeakMap<HttpClient, Map<string, true | Promise<void>>>();

/** Creates the queue if it is missing and the caller may. Undefined if this client has done so before. */
export function prepareQueue(http: HttpClient, policy: Policy): Promise<void> | undefined {
  let queues = PREPARED.get(http);
  if (queues === undefined) PREPARED.set(http, (queues = new Map()));
  if (queues.get(policy.queue) === true) return undefined;
  const key = policy.queue + callScope();
  if (!queues.has(key)) {
    const created = create(http, policy).finally(() => queues.delete(key));
    queues.set(
      key,
      created.then(() => void queues.set(policy.queue, true)),
    );
  }
  return queues.get(key) as Promise<void>;
}

async function create(http: HttpClient, policy: Policy): Promise<void> {
  const { queue } = policy;
  if (!(await isNew(http, queue))) return;
  const named = Object.entries(optionsOf(policy)).filter(([, value]) => value !== null);
  const options = { preset: 'jobs', leaseTime: LEASE_SECONDS, ...Object.fromEntries(named) };
  try {
    await http.call('POST /api/v1/configure', { body: { queue, options: options as never } });
    if (!policy.isOrdered) await setMode(http, policy, { expectedVersion: 0 });
  } catch (error) {
    // With 409, a worker was faster.
    if ((error as QueenError).status !== 403 && (error as QueenError).status !== 409) throw error;
  }
}

/** Applies the options of a worker's definition, and resolves with the queue's id. It logs if the caller may not. */
export async function adoptQueue(
  { http, log }: Connection,
  policy: Policy,
): Promise<string | undefined> {
  const { queue } = policy;
  const isMissing = await isNew(http, queue);
  const current = isMissing ? undefined : await lookUpOptions(http, queue);
  const options = {
    ...((isMissing || (current && !current.preset)) && { preset: 'jobs' as const }),
    ...(isMissing && { leaseTime: LEASE_SECONDS }),
    ...optionsOf(policy),
    durableSteps: true,
  };
  try {
    return (await http.call('POST /api/v1/configure', { body: { queue, options } })).queueId;
  } catch (error) {
    if ((error as QueenError).status !== 403) throw error;
    const text = `this worker may not configure the queue "${queue}", so the options of that queue apply outside steps`;
    log(current?.durableSteps ? 'warn' : 'error', text, { queue });
    return undefined;
  }
}

/** `draining` and `refused` call for another try. */
export type ModeOutcome = 'settled' | 'draining' | 'refused';

/** Applies its mode, or logs why it cannot. Only the first try holds back deliveries for that. */
export async function adoptMode(
  { http, log }: Connection,
  policy: Policy,
  previous?: ModeOutcome,
): Promise<ModeOutcome> {
  const { queue, isOrdered } = policy;
  const mode = isOrdered ? 'ordered' : 'pop';
  let found: ModeState | undefined;
  try {
    found = await http.call(`GET ${MODE}`, { params: { queue, group: TASK_GROUP } });
  } catch (error) {
    if ((error as QueenError).retryable) throw error;
  }
  if (found?.mode === mode && found.state === 'active') return 'settled';
  if (found?.state === 'draining' && previous !== undefined) return previous;
  // In pop mode, a drain would also wait for the jobs that are suspended.
  const drain = previous === undefined && !(isOrdered && found?.inFlight.waiting);
  try {
    return (await setMode(http, policy, { drain })).mode === mode ? 'settled' : 'draining';
  } catch (error) {
    const { retryable, status } = error as QueenError;
    if (retryable) throw error;
    const effect = isOrdered ? 'are not in order' : 'wait for each other';
    const cause =
      status === 409
        ? 'none of them is running or suspended'
        : `a worker with the role read-write starts (${messageOf(error)})`;
    const text = `the jobs of "${queue}" ${effect}: their group "${TASK_GROUP}" gets the mode "${mode}" when ${cause}`;
    log(found === undefined || previous === 'refused' ? 'warn' : 'error', text, { queue });
    return status === 409 ? 'refused' : 'settled';
  }
}

/** Null restores the default, so an option that a deploy removes from the task also leaves the queue. */
function optionsOf({ retries, backoffMs, deadlineMs, keepMs }: Policy) {
  return {
    retryLimit: retries ?? null,
    backoffMs: backoffMs ?? null,
    backoffJitterPercent: backoffMs === undefined ? null : 0,
    jobDeadlineSeconds: secondsOf(deadlineMs),
    jobKeepSeconds: secondsOf(keepMs),
  };
}

function secondsOf(ms: number | undefined): number | null {
  return ms === undefined ? null : Math.ceil(ms / 1000);
}

function setMode(
  http: HttpClient,
  { queue, isOrdered: ordered }: Policy,
  change: Omit<BodyOf<'PUT /api/v1/task-queues/:queue'>, 'ordered'>,
): Promise<ModeState> {
  return http.call('PUT /api/v1/task-queues/:queue', {
    params: { queue },
    body: { ordered, ...change },
  });
}
