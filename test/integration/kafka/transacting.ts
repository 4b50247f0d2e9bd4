// A transactional producer, in raw requests.

import {
  ADD_PARTITIONS_TO_TXN,
  batchOf,
  END_TXN,
  INIT_PRODUCER_ID,
  PRODUCE,
  TXN_OFFSET_COMMIT,
} from '@queen-ts/kafka/testing';
import { produceRequest } from './producing.ts';

const TRANSACTIONAL = 16;

/** Begins a transaction whose id is the name of its topic. The methods resolve with error codes. */
export async function begin(client, name, transactionTimeoutMs = 120_000) {
  const init = { transactionalId: name, transactionTimeoutMs };
  const { producerId, producerEpoch } = await client.request(INIT_PRODUCER_ID, init);
  const claim = { transactionalId: name, producerId, producerEpoch };
  await client.request(ADD_PARTITIONS_TO_TXN, {
    v3AndBelowTransactionalId: name,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name, partitions: [0] }],
  });
  let sequence = 0;
  return {
    claim,
    send: async (value, via = client) => {
      const producer = [producerId, producerEpoch, sequence++];
      const batch = batchOf([{ key: 'k', value }], { attributes: TRANSACTIONAL, producer });
      const { responses } = await via.request(PRODUCE, {
        ...claim,
        ...produceRequest(name, batch),
      });
      return responses[0].partitionResponses[0].errorCode;
    },
    offset: async (member, committedOffset) => {
      const topics = [{ name, partitions: [{ committedOffset }] }];
      const response = await client.request(TXN_OFFSET_COMMIT, { ...claim, ...member, topics });
      return response.topics[0].partitions[0].errorCode;
    },
    commit: async (via = client, version = 3) =>
      (await via.request(END_TXN, { ...claim, committed: true }, version)).errorCode,
  };
}
