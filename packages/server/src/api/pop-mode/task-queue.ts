// Stores the definition of a task. A worker sends it at each start, and checks it while it runs. Any other caller only
// creates a queue that is missing.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { readQueueSettings } from '@queen-ts/engine';
import {
  BrokerError,
  DEFAULT_TENANT,
  parseConfigure,
  TASK_GROUP,
  taskOptionsOf,
  versionOfCapability,
} from '@queen-ts/protocol';
import { newReceiptSecret } from '../../security/receipts/receipts.ts';
import type { Shown } from '../contract/index.ts';
import { readState, refusal, refuseLongNames, submitCommand } from '../control.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import type { TaskQueue } from './schemas.ts';
import { declareInOptions } from './task-queue-version-8.ts';
import type { TaskCall } from './task-queue-version-8.ts';

/** Serves `PUT /task-queues/:queue`. */
export async function declareTask(call: TaskCall): Promise<Shown<typeof TaskQueue>> {
  const { edge, params, body } = call;
  const { queue } = params;
  const { ifMissing, queueId: knownId, retryMode } = body;
  refuseLongNames({ queue, group: TASK_GROUP });
  requireGrants(edge, [
    ifMissing
      ? { kind: 'queue', op: 'produce', name: queue }
      : { kind: 'queue', op: 'consume', name: queue, partition: { prefix: '' }, group: TASK_GROUP },
  ]);
  const { found, clusterVersion } = await readState(
    edge,
    function* (view) {
      const settings = yield* readQueueSettings(view, queue);
      return { found: settings, clusterVersion: view.state.clusterVersion };
    },
    'leader',
  );
  if (found?.isReader === false) {
    const queueId = formatUuid(found.queueId);
    const isStored = found.task?.isProvisional === false && !found.task.isExpiring;
    const { leaseTime, durableSteps } = found.options;
    const checksResults = isStored ? found.task.checksResults : durableSteps === true;
    if (ifMissing || (isStored && queueId === knownId && !retryMode))
      return { queueId, leaseTime, isSettled: true, checksResults };
  }
  if (clusterVersion < versionOfCapability('taskDefinitions')) return declareInOptions(call);
  const parsed = parseConfigure(
    encodeUtf8(JSON.stringify({ queue, options: body.options ?? {} })),
    {
      mintIds: (count) => edge.ids.mint(count),
      tenant: DEFAULT_TENANT,
    },
  );
  if (parsed.kind === 'refused') throw refusal(parsed);
  const debounce = body.debounce
    ? { waitMs: body.debounce.waitMs, atMostMs: body.debounce.atMostMs ?? undefined }
    : undefined;
  if (debounce?.atMostMs !== undefined && debounce.atMostMs < debounce.waitMs)
    throw new BrokerError('bad_request', 'debounce.atMostMs must be at least waitMs');
  const options = taskOptionsOf(parsed.options);
  // The TypeScript workers of release 0.7.0 do not say it.
  const checksResults = body.checksResults ?? options.durableSteps === true;
  const { queueId, leaseTime, isSettled, problem } = await submitCommand(edge, call.write, {
    kind: 'setTask',
    queue,
    definition: { ordered: body.ordered, debounce, checksResults, options },
    by: ifMissing ? 'submitter' : knownId ? 'runningWorker' : 'startingWorker',
    queueId: parsed.queueId,
    secret: newReceiptSecret(),
  });
  return { queueId: formatUuid(queueId), leaseTime, isSettled, problem };
}
