// A changed command or outcome would still be forwarded correctly, but slower: only this test notices.

import { formatUuid, SeededRng, SharedRing, UuidMinter } from '@queen-ts/base';
import {
  DEFAULT_TENANT,
  parseAck,
  parseLeaseAcks,
  parsePop,
  parsePush,
  partitionIdText,
  prebuildPush,
} from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { shareCall } from '../../member/shared-call.ts';
import { TestMembers } from '../../testing/test-members.ts';
import { PREDEFINED_RECORDS } from './peer-records.ts';
import { decodeValue } from './peer-values.ts';

const jsonOf = (value) => new TextEncoder().encode(JSON.stringify(value));

/** The field names of every object in a value. */
function recordsOf(value) {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return [];
  if (Array.isArray(value)) return value.flatMap(recordsOf);
  if (value instanceof Map) return [...value.values()].flatMap(recordsOf);
  return [Object.keys(value).join(' '), ...Object.values(value).flatMap(recordsOf)];
}

test('a forwarded push, pop and ack use exactly the predefined records', async () => {
  const cluster = await TestMembers.start();
  const { broker, transport } = cluster.followers[0];
  const sent = [];
  const request = transport.request.bind(transport);
  transport.request = async (to, call, options) => {
    const response = await request(to, call, options);
    sent.push([decodeValue(call.bytes), decodeValue(response), call.bytes]);
    return response;
  };
  const ids = new UuidMinter(cluster.time, new SeededRng(1));
  const context = {
    hashKey: broker.hashKey,
    mintIds: (count) => ids.mint(count),
    tenant: DEFAULT_TENANT,
    producerSub: null,
    defaultTimeoutMs: 1000,
    defaultSubscriptionMode: 'all',
    keyId: new Uint8Array(0),
  };
  const options = { deadlineUs: Infinity, wait: false, signal: new AbortController().signal };

  const items = [{ queue: 'q', partition: 'p', transactionId: 't', payload: 1 }];
  await cluster.finish(broker.submit(parsePush(jsonOf({ items }), context), options));
  const pop = parsePop({ kind: 'queue', queue: 'q' }, () => undefined, context);
  const { claims } = await cluster.finish(broker.pop(pop.command, options));
  const ack = { transactionId: 't', partitionId: partitionIdText(claims[0].partitionNumber) };
  await cluster.finish(broker.submit(parseAck(jsonOf(ack), context).command, options));

  const batch = Array.from({ length: 50 }, () => ({ queue: 'q', payload: 'x'.repeat(200) }));
  const prebuilt = prebuildPush(parsePush(jsonOf({ items: batch }), context));
  const requestId = { words: [1, 2, 3, 4], isClientKey: false };
  const { command, encodedCall } = shareCall(prebuilt, requestId, SharedRing.ofSize(2 ** 20));
  expect(command).toEqual(prebuilt);
  await cluster.finish(broker.submit(command, { ...options, requestId, encodedCall }));
  const { leaseId } = await cluster.finish(
    broker.pop({ ...pop.command, leaseId: ids.mint(1) }, options),
  );
  const leases = parseLeaseAcks(jsonOf({ leases: [{ leaseId: formatUuid(leaseId) }] }));
  await cluster.finish(broker.submit({ kind: 'ackLeases', leases, acceptsLate: false }, options));

  const forwarded = sent.filter(([call]) => 'command' in call);
  expect(forwarded).toHaveLength(6);
  expect(forwarded[3][2]).toBe(encodedCall);
  expect(new Set(recordsOf(forwarded))).toEqual(
    new Set(PREDEFINED_RECORDS.map((names) => names.join(' '))),
  );
});
