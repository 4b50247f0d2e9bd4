// A wait that names a subscription: it adds jobs to it, and returns those of its jobs that have ended.

import { readJobsById } from '@queen-ts/engine';
import type { FoundJobs } from '@queen-ts/engine';
import { JOB_LIMITS } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { ClientPresence } from '../../http/sockets/delivery.ts';
import type { JobSubscription } from '../../http/watch/job-subscriptions.ts';
import { readState } from '../control.ts';
import { JOB_WAIT_MS, signalOf, UNADOPTED_WAIT_US } from './reads.ts';

type Ends = Pick<FoundJobs, 'jobs' | 'missing'>;

interface SubscribedWait {
  readonly name: string;
  readonly resumes: boolean;
  readonly ids: readonly string[];
  readonly timeoutMs: number | undefined;
}

/** Resolves with undefined if the node does not have the subscription, or has lost it meanwhile. */
export async function awaitSubscribed(
  edge: Edge,
  exchange: Exchange,
  { name, resumes, ids, timeoutMs = JOB_WAIT_MS.default }: SubscribedWait,
): Promise<Ends | undefined> {
  const { clock, caller, jobSubscriptions } = edge;
  const { subject, session } = principalOf(exchange);
  const subscription = jobSubscriptions.enter({
    caller,
    holder: session?.holder,
    subject,
    name,
    resumes,
    addedCount: ids.length,
  });
  if (subscription === undefined) return undefined;
  const client = signalOf(exchange);
  const endUs = clock.monotonicUs() + Math.min(timeoutMs, JOB_WAIT_MS.max) * 1000;
  const onLeave = (): void => subscription.close();
  client.addEventListener('abort', onLeave);
  try {
    if (client.aborted) onLeave();
    let ends = await readEnds(edge, subscription, ids, 'leader');
    while (ends.jobs.length + ends.missing.length === 0) {
      if (subscription.error !== undefined) throw subscription.error;
      if (edge.stopping?.aborted === true) break;
      if (subscription.isClosed) return undefined;
      if (subscription.due.length === 0 && !(await awaitDue(edge, subscription, endUs))) break;
      ends = await readEnds(edge, subscription, [], 'node');
    }
    return ends;
  } catch (error) {
    // The jobs that this request has taken are in no response.
    subscription.close();
    throw error;
  } finally {
    client.removeEventListener('abort', onLeave);
    jobSubscriptions.leave(subscription, ids.length);
  }
}

/** False if the time is over, nothing is left to wait for, or a later request has taken this one's place. */
async function awaitDue(
  { broker, clock, caller }: Edge,
  subscription: JobSubscription,
  endUs: number,
): Promise<boolean> {
  const leftUs = endUs - clock.monotonicUs();
  if (leftUs <= 0 || subscription.isEmpty) return false;
  const isPolled = subscription.unadopted.length > 0;
  const signal = subscription.park(new ClientPresence());
  const waitUs = isPolled ? Math.min(leftUs, UNADOPTED_WAIT_US) : leftUs;
  await broker.waitForAppends([{ jobs: [] }], { waitUs, signal, caller });
  return subscription.unpark(signal) && (signal.aborted || isPolled);
}

/** An end only marks a job as due. This read decides what the caller gets, and waits until that is committed. */
async function readEnds(
  edge: Edge,
  subscription: JobSubscription,
  added: readonly string[],
  from: 'leader' | 'node',
): Promise<Ends> {
  const ids = [...new Set(subscription.takeDue(JOB_LIMITS.perRequest).concat(added))];
  const onOpen = (id: string, serial: number): void => subscription.watch(id, serial);
  const found = await readState(edge, (view) => readJobsById(view, ids, true, onOpen), from);
  for (const id of ids.slice(found.readCount)) subscription.markDue(id);
  return found;
}
