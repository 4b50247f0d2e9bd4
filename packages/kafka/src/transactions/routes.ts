// AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit, EndTxn, and InitProducerId with a transactional id.

import { isGranted, KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import { commitsOf, withErrors } from '../groups/offsets.ts';
import type { Failure } from '../port/errors.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { transactionTimeoutMsMax } from '../port/settings.ts';
import type { INIT_PRODUCER_ID } from '../wire/apis/records.ts';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  TXN_OFFSET_COMMIT,
} from '../wire/apis/transactions.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { codeOf, coordinate, numberOf, warn } from './coordinator.ts';

type AddedTopics = Decoded<typeof ADD_PARTITIONS_TO_TXN.request>['v3AndBelowTopics'];

const PRODUCER = { roles: ['write-only'], family: 'group' } as const;
const CONSUMER = { roles: ['read-write'], family: 'group' } as const;

/** The first versions that have PRODUCER_FENCED. TxnOffsetCommit never does. */
const FENCED_FROM = { INIT: 4, OTHERS: 2 } as const;

/** Gives a transactional id its next epoch, which aborts its open transaction. */
export async function initTransactions(
  request: Decoded<typeof INIT_PRODUCER_ID.request> & { readonly transactionalId: string },
  context: RequestContext,
): Promise<Encodable<Decoded<typeof INIT_PRODUCER_ID.response>>> {
  const init = { op: 'init', timeoutMs: request.transactionTimeoutMs } as const;
  const max = transactionTimeoutMsMax(context.port.settings);
  if (init.timeoutMs < 1 || init.timeoutMs > max) {
    const cause = `transaction.timeout.ms must be 1 to ${max}: change it, or raise QUEEN_KAFKA_TRANSACTION_MAX_TIMEOUT_MS`;
    warn(context, request.transactionalId, cause);
    return { errorCode: ERROR.INVALID_TRANSACTION_TIMEOUT, producerId: -1, producerEpoch: -1 };
  }
  const { error, producerId, producerEpoch } = await coordinate(context, request, init);
  return {
    errorCode: codeOf(error, context.version >= FENCED_FROM.INIT),
    producerId,
    producerEpoch,
  };
}

/** There are no markers to write, so the partitions are not stored. Produce reports those that do not exist. */
const ADD_PARTITIONS_ROUTE = route({
  ...PRODUCER,
  api: ADD_PARTITIONS_TO_TXN,
  async handle(request, context) {
    const topics = request.v3AndBelowTopics;
    const mayWrite = (name: string): boolean => isGranted(context.access?.grants, name);
    if (!topics.every(({ name }) => mayWrite(name))) {
      return added(topics, (name) =>
        mayWrite(name) ? ERROR.OPERATION_NOT_ATTEMPTED : ERROR.TOPIC_AUTHORIZATION_FAILED,
      );
    }
    const claim = {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
    };
    const { error } = await coordinate(context, claim, { op: 'begin' });
    return added(topics, () => codeOf(error, context.version >= FENCED_FROM.OTHERS));
  },
  refuse: ({ v3AndBelowTopics }, cause) => added(v3AndBelowTopics, () => producerCodeOf(cause)),
});

const ADD_OFFSETS_ROUTE = route({
  ...CONSUMER,
  api: ADD_OFFSETS_TO_TXN,
  async handle(request, context) {
    const { error } = await coordinate(context, request, { op: 'begin' });
    return { errorCode: codeOf(error, context.version >= FENCED_FROM.OTHERS) };
  },
  refuse: (_request, { errorCode }) => ({ errorCode }),
});

const OFFSETS_ROUTE = route({
  ...CONSUMER,
  api: TXN_OFFSET_COMMIT,
  async handle(request, context) {
    const operation = {
      op: 'offsets',
      number: await numberOf(context, request),
      group: request.groupId,
      memberId: request.memberId,
      instanceId: request.groupInstanceId ?? undefined,
      generation: request.generationId,
    } as const;
    const all = commitsOf(request.topics);
    const codes: number[] = [];
    while (codes.length < all.length) {
      const commits = all.slice(codes.length, codes.length + KAFKA_GROUP_LIMITS.itemsMax);
      const { error, itemErrors } = await coordinate(context, request, { ...operation, commits });
      codes.push(...commits.map((_, i) => codeOf(itemErrors[i] ?? error, false)));
    }
    return { topics: withErrors(request.topics, (i) => codes[i]!) };
  },
  refuse: ({ topics }, { errorCode }) => ({ topics: withErrors(topics, () => errorCode) }),
});

const END_ROUTE = route({
  ...PRODUCER,
  api: END_TXN,
  async handle(request, context) {
    const number = await numberOf(context, request);
    const op = request.committed ? 'commit' : 'abort';
    const { error } = await coordinate(context, request, { op, number });
    return { errorCode: codeOf(error, context.version >= FENCED_FROM.OTHERS) };
  },
  refuse: (_request, cause) => ({ errorCode: producerCodeOf(cause) }),
});

function added(
  topics: AddedTopics,
  errorOf: (topic: string) => number,
): Encodable<Decoded<typeof ADD_PARTITIONS_TO_TXN.response>> {
  return {
    resultsByTopicV3AndBelow: topics.map(({ name, partitions }) => {
      const partitionErrorCode = errorOf(name);
      return {
        name,
        resultsByPartition: partitions.map((partitionIndex) => ({
          partitionIndex,
          partitionErrorCode,
        })),
      };
    }),
  };
}

function producerCodeOf({ errorCode }: Failure): number {
  const isForbidden = errorCode === ERROR.GROUP_AUTHORIZATION_FAILED;
  return isForbidden ? ERROR.TRANSACTIONAL_ID_AUTHORIZATION_FAILED : errorCode;
}

export const TRANSACTION_ROUTES: readonly Route[] = [
  ADD_PARTITIONS_ROUTE,
  ADD_OFFSETS_ROUTE,
  OFFSETS_ROUTE,
  END_ROUTE,
];
