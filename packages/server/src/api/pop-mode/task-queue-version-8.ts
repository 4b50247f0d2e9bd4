// At cluster version 8 the definition of a task is the options of its queue and the mode of its group.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { readGroupMode, readQueueSettings } from '@queen-ts/engine';
import {
  BrokerError,
  CONSUMPTION,
  DEFAULT_TENANT,
  parseConfigure,
  quoted,
  TASK_GROUP,
} from '@queen-ts/protocol';
import type { ConfigureOutcome } from '@queen-ts/protocol';
import type { z } from 'zod';
import { newReceiptSecret } from '../../security/receipts/receipts.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, refusal, submitCommand } from '../control.ts';
import type { TaskQueue, TaskQueueBody } from './schemas.ts';

export type TaskCall = Call<{ readonly queue: string }, unknown, z.infer<typeof TaskQueueBody>>;

/** All jobs of a task may be in one partition, so it gets the highest cap. */
const INDEPENDENT = { maxInFlight: 20_000, lateAck: 'accept' } as const;

/** How long a worker that starts may hold back deliveries, while it waits for the jobs that are running. */
const DRAIN_MS = 30_000;

/** Workers renew their leases, so this is how long the jobs of a dead worker wait. */
const LEASE_SECONDS = 30;

/** Serves `PUT /task-queues/:queue` until every member can store definitions. */
export async function declareInOptions(call: TaskCall): Promise<Shown<typeof TaskQueue>> {
  const { queue } = call.params;
  const { ifMissing, queueId: knownId, retryMode } = call.body;
  if (call.edge.access?.narrowing !== undefined)
    throw new BrokerError('scope_denied', 'a key defines a task only from cluster version 9 on');
  const found = await readState(call.edge, (view) => readQueueSettings(view, queue), 'leader');
  if (found?.isReader)
    throw new BrokerError(
      'reading_queue',
      `queue ${quoted(queue)} reads other queues, so a task on it would share their jobs: call the task from another one, or use a plain consumer`,
    );
  const isKept =
    found !== undefined && (ifMissing === true || formatUuid(found.queueId) === knownId);
  const { queueId, options } = isKept ? found : await configure(call, found);
  const mode = isKept && !retryMode ? { isSettled: true } : await setMode(call, !isKept);
  return { queueId: formatUuid(queueId), leaseTime: options.leaseTime, ...mode };
}

function configure(
  { edge, write, params: { queue }, body }: TaskCall,
  found: (Pick<ConfigureOutcome, 'options'> & { readonly hasOtherUse: boolean }) | undefined,
): Promise<ConfigureOutcome> {
  const current = found?.options;
  // The preset would remove messages that others keep.
  const retention = found?.hasOtherUse && {
    retentionEnabled: found.options.retentionEnabled,
    completedRetentionSeconds: found.options.completedRetentionSeconds,
  };
  const options = {
    ...(!current?.preset && { preset: 'jobs', ...retention }),
    ...(current === undefined && { leaseTime: LEASE_SECONDS }),
    ...body.options,
  };
  const command = parseConfigure(encodeUtf8(JSON.stringify({ queue, options })), {
    mintIds: (count) => edge.ids.mint(count),
    tenant: DEFAULT_TENANT,
  });
  if (command.kind === 'refused') throw refusal(command);
  return submitCommand(edge, { ...write, part: 'options' }, command);
}

/** Only a worker's first try holds back deliveries. */
async function setMode(
  { edge, write, params, body: { ordered, ifMissing } }: TaskCall,
  isFirst: boolean,
): Promise<{ isSettled: boolean; problem?: string }> {
  const place = { queue: params.queue, group: TASK_GROUP };
  const mode = ordered ? CONSUMPTION.ORDERED : CONSUMPTION.POP;
  const found = await readState(edge, (view) => readGroupMode(view, place), 'leader');
  const isDraining = found?.consumption.drain !== undefined;
  if (found?.consumption.mode === mode && !isDraining) return { isSettled: true };
  if (isDraining && !isFirst) return { isSettled: false };
  // In pop mode, a drain would also wait for the jobs that are suspended.
  const drains = isFirst && !ifMissing && !(ordered && found?.inFlight.waiting);
  const { result, message } = await submitCommand(
    edge,
    { ...write, part: 'mode' },
    {
      kind: 'setMode',
      ...place,
      mode,
      options: ordered ? {} : INDEPENDENT,
      replacesOptions: false,
      inFlight: drains ? 'drain' : 'refuse',
      drainTimeoutMs: DRAIN_MS,
      // A worker may have been faster.
      expectedVersion: ifMissing ? 0 : undefined,
      isDryRun: false,
      secret: newReceiptSecret(),
    },
  );
  const jobs = `the jobs of ${quoted(place.queue)} ${ordered ? 'are not in order' : 'wait for each other'}`;
  if (result === 'inFlight')
    return { isSettled: false, problem: `${jobs} until none of them is running or suspended` };
  if (result === 'unsupported' || result === 'badOptions')
    return { isSettled: true, problem: `${jobs}: ${message}` };
  return { isSettled: result !== 'draining' };
}
