// The handlers of Produce and InitProducerId.

import { assert } from '@queen-ts/base';
import { KAFKA_GROUP_LIMITS, refuseSub } from '@queen-ts/protocol';
import { failure, failureOf } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import type { Role } from '../port/host.ts';
import { route } from '../port/route.ts';
import type { ClientConnection, Port, RequestContext, Route } from '../port/route.ts';
import { initTransactions } from '../transactions/routes.ts';
import { INIT_PRODUCER_ID, PRODUCE } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import { Decoding } from './decoding.ts';
import { extraBytesOf, failedResponse, ProduceCall } from './produce-call.ts';
import type { ProduceRequest, ProduceResponse } from './produce-call.ts';
import { ProduceMonitor } from './produce-monitor.ts';
import { endIfUnserved, ProduceQueue } from './produce-queue.ts';
import type { QueueParts } from './produce-queue.ts';

/** The roles of a push. */
const ROLES: readonly Role[] = ['write-only'];

/** Older versions have no record batches. They are offered because librdkafka stops compressing without them. */
const PRODUCE_VERSION_MIN = 3;

/** Creates the two routes, with the state that they share on a node. */
export function produceRoutes(port: Port): readonly Route[] {
  const decoding = new Decoding({
    hashKey: port.broker.hashKey,
    mintIds: (count) => port.ids.mint(count),
  });
  const monitor = new ProduceMonitor(port);
  return [produceRoute({ port, decoding, monitor }), initProducerIdRoute()];
}

function produceRoute(parts: QueueParts): Route {
  const queues = new WeakMap<ClientConnection, ProduceQueue>();
  const refuse = (request: ProduceRequest, cause: Failure, context: RequestContext) => {
    endIfUnserved(context, cause);
    return respond(request, failedResponse(request, cause), context);
  };
  return route({
    api: PRODUCE,
    roles: ROLES,
    family: 'produce',
    isPipelined: true,
    refuse,
    async handle(request, context) {
      const problem = problemOf(request, context);
      if (problem !== undefined) return refuse(request, problem, context);
      const queue = queues.get(context.connection) ?? new ProduceQueue(parts);
      queues.set(context.connection, queue);
      const response = await new Promise<ProduceResponse>((resolve) => {
        queue.add(new ProduceCall(request, context, resolve));
      });
      return respond(request, response, context);
    },
  });
}

function problemOf(request: ProduceRequest, context: RequestContext): Failure | undefined {
  const { acks, transactionalId } = request;
  if (context.version < PRODUCE_VERSION_MIN) {
    const message = `Produce version ${context.version} is too old: use a client for Kafka 0.11 or later`;
    context.port.warnings.warn('old_produce', { clientId: context.clientId }, message);
    return failure(ERROR.UNSUPPORTED_VERSION, message);
  }
  if (acks < -1 || acks > 1) return failure(ERROR.INVALID_REQUIRED_ACKS, 'acks must be -1, 0 or 1');
  if (transactionalId && transactionalId.length > KAFKA_GROUP_LIMITS.nameBytesMax) {
    return failure(ERROR.INVALID_PRODUCER_ID_MAPPING, 'the transactional id is too long');
  }
  // Waiting for room would let later requests overtake this one.
  if (!context.reserveNow(extraBytesOf(request))) {
    return failure(ERROR.NOT_LEADER_OR_FOLLOWER, 'QUEEN_KAFKA_INFLIGHT_BYTES is used up');
  }
  const refusal = refuseSub(context.subject);
  return refusal && failureOf(refusal, 'produce');
}

/** With `acks=0` there is no response, so only a closed connection can tell the client of a failure. */
function respond(
  { acks }: ProduceRequest,
  response: ProduceResponse,
  { connection }: RequestContext,
): ProduceResponse | undefined {
  if (acks !== 0) return response;
  for (const { partitionResponses } of response.responses) {
    const failed = partitionResponses.find(({ errorCode }) => errorCode !== ERROR.NONE);
    if (failed === undefined) continue;
    connection.close(`a Produce request with acks=0 failed: ${failed.errorMessage}`);
    break;
  }
  return undefined;
}

function initProducerIdRoute(): Route {
  const refused = ({ errorCode }: Failure) => ({ errorCode, producerId: -1, producerEpoch: -1 });
  return route({
    api: INIT_PRODUCER_ID,
    roles: ROLES,
    // Clients retry the codes of a coordinator here, and only those.
    family: 'group',
    refuse: (_request, cause) =>
      refused(
        cause.errorCode === ERROR.GROUP_AUTHORIZATION_FAILED
          ? { ...cause, errorCode: ERROR.CLUSTER_AUTHORIZATION_FAILED }
          : cause,
      ),
    async handle({ transactionalId, ...request }, context) {
      // Some clients send an empty id to say that they have none.
      if (transactionalId) return initTransactions({ ...request, transactionalId }, context);
      const outcome = await context.broker.submit({ kind: 'initProducer' }, context.options());
      if (outcome.kind === 'refused') return refused(failureOf(outcome, 'group'));
      assert(outcome.kind === 'initProducer', () => `initProducer came to ${outcome.kind}`);
      return { errorCode: ERROR.NONE, producerId: outcome.producerId, producerEpoch: 0 };
    },
  });
}
