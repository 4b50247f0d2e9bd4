// Commits a cycle of a stream: its state, its pushes and its ack.

import { assert } from '@queen-ts/base';
import { DEFAULT_TENANT, parseStreamCycle, streamCycleBody } from '@queen-ts/protocol';
import { takeItemRoom } from '../../http/budgets/item-room.ts';
import { withProducer } from '../../security/auth/producer.ts';
import { Reply } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { refusal } from '../control.ts';
import { requestOptions } from '../request-options.ts';
import { submitWithLinks } from '../transaction/links.ts';
import type { StreamCycleFailed, StreamCycleResult } from './schemas.ts';

/** Also a cycle that was not applied gets 200, unless its query or partition is missing. */
export async function commitCycle({
  edge,
  exchange,
  write,
  body,
  reservation,
}: Call<unknown, unknown, Uint8Array>): Promise<
  Shown<typeof StreamCycleResult> | Reply<404, Shown<typeof StreamCycleFailed>>
> {
  const { config, counters } = edge;
  const context = {
    hashKey: edge.broker.hashKey,
    mintIds: (count: number) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    headerLimits: config.headerLimits,
    scratch: edge.scratch.push,
  };
  const request = parseStreamCycle(body, withProducer(context, exchange), edge.scratch.ack);
  const pushCount = request.command.push?.itemCount ?? 0;
  await takeItemRoom(reservation!, pushCount + request.opCount);
  const options = requestOptions(edge, { ...write, timeoutMs: config.statementTimeoutMs });
  const outcome = await (request.command.push?.links === undefined
    ? edge.encryption.submit(request.command, options)
    : submitWithLinks(edge, request.command, options));
  if (outcome.kind === 'refused') throw refusal(outcome);
  assert(outcome.kind === 'streamCycle', () => `a cycle came to ${outcome.kind}`);
  const { committed, failure } = outcome;
  if (committed === undefined) {
    const failed = { success: false, error: failure!.message, reason: failure!.reason } as const;
    return failed.reason === 'not_found' ? new Reply(404, failed) : failed;
  }
  counters.pushMessages += pushCount;
  counters.ackMessages += committed.ack?.count ?? 0;
  return streamCycleBody(request, committed, outcome.linkIds);
}
