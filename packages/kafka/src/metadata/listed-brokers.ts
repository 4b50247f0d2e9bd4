// The brokers of a Metadata response. A transactional producer of librdkafka 2.10 or later hangs if its group's
// coordinator leaves that list before it has found another: https://github.com/confluentinc/librdkafka/issues/5511

import { hasTransactionalIds } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { KafkaBroker } from '../port/members.ts';
import type { RequestContext } from '../port/route.ts';

const READ_MS = 250;

/** Adds the members that have just failed, if the tenant uses transactions. They delay calls that ask every broker. */
export async function listedBrokers(
  live: readonly KafkaBroker[],
  context: RequestContext,
): Promise<readonly KafkaBroker[]> {
  const { broker, caller, port } = context;
  const failed = port.members.justFailed();
  if (failed.length === 0) return live;
  try {
    const options = { ...context.options(READ_MS), from: 'node', caller } as const;
    if (!(await broker.read(hasTransactionalIds, options))) return live;
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
  }
  return [...live, ...failed];
}
