import { ByteWriter } from '@queen-ts/base';
import { describe, expect, it } from 'vitest';
import { payloadOf } from '../../block/block-reader.ts';
import { writeBlock } from '../../block/block-writer.ts';
import { BLOCK_FLAG } from '../../block/block.ts';
import { NO_OPENER } from '../../block/sealing.ts';
import type { BlockSpan, Claim, PopOutcome } from '../../commands/outcomes.ts';
import { parsePush } from '../push/request.ts';
import { renderPop, renderPopRefusal } from './response.ts';

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();
const LEASE = '0198f2c1-9a7b-7d20-8e31-4c5d6e7f8a90';

/** Stores appends one after the other, as an entry's payload does. */
class Entry {
  readonly #writer = new ByteWriter();

  /** Appends raw items (JSON text) of one group and returns the span of all of them. */
  append(
    items: string,
    baseOffset: number,
    producerSub: string | null = null,
    { low = 0x5d0c7b83, clientIds }: { low?: number; clientIds?: Uint32Array } = {},
  ): BlockSpan {
    const command = parsePush(ENCODER.encode(`{"items":[${items}]}`), {
      hashKey: new Uint32Array(4),
      mintIds: () => [0, 0, 0, 0],
      producerSub,
      tenant: 't',
    });
    if (command.kind !== 'push') throw new Error(JSON.stringify(command));
    const blockStart = this.#writer.length;
    const blockSize = writeBlock(this.#writer, {
      command: { ...command, clientIds },
      positions: command.order,
      from: 0,
      toExclusive: command.itemCount,
      partitionNumber: 4,
      baseOffset,
      createdUs: Date.UTC(2026, 6, 30, 11, 2, 44, 512) * 1000 + 873,
      messageId: [0x0198f2c1, 0x4d3a7c10, 0x9f2b6a1e, low],
    });
    const count = command.itemCount;
    return { entryIndex: 1, blockStart, blockSize, baseOffset, first: 0, count };
  }

  get bytes(): Uint8Array {
    return this.#writer.written();
  }

  render(outcome: Partial<PopOutcome>, queue = 'orders'): string | undefined {
    const whole: PopOutcome = {
      kind: 'pop',
      leaseId: [0x0198f2c1, 0x9a7b7d20, 0x8e314c5d, 0x6e7f8a90],
      autoAck: false,
      group: 'billing',
      claims: [],
      messageCount: 0,
      emptyReason: undefined,
      isCut: false,
      conflation: false,
      conflationConflict: false,
      ...outcome,
    };
    const body = rendered(whole, this.bytes, queue);
    return body && DECODER.decode(body);
  }
}

/** Renders plain payloads, which takes one step. */
function rendered(outcome: PopOutcome, bytes: Uint8Array, queue: string): Uint8Array | undefined {
  const signer = { sign: () => 'r1.receipt' };
  const source = { payloads: payloadOf(bytes), opener: NO_OPENER, signer, queue };
  const step = renderPop(outcome, source).next();
  if (step.done !== true) throw new Error('a plain payload took a step');
  return step.value;
}

function claimOf(spans: readonly BlockSpan[], change: Partial<Claim> = {}): Claim {
  return {
    queue: 'orders',
    partition: 'cust-42',
    partitionNumber: 4,
    deliveryAttempt: 1,
    spans,
    ...change,
  };
}

describe('renderPop', () => {
  it('has the keys of the wire contract, in their order', () => {
    const entry = new Entry();
    const span = entry.append('{"queue":"q","transactionId":"t-1","payload":{"n":1}}', 17);
    expect(entry.render({ claims: [claimOf([span])] })).toBe(
      `{"success":true,"queue":"orders","partition":"cust-42",` +
        `"partitionId":"7175656e-7473-8000-8000-000000000004","leaseId":"${LEASE}",` +
        `"consumerGroup":"billing","messages":[` +
        `{"id":"0198f2c1-4d3a-7c10-9f2b-6a1e5d0c7b83","transactionId":"t-1","traceId":null,` +
        `"data":{"n":1},"producerSub":null,"createdAt":"2026-07-30T11:02:44.512873Z",` +
        `"partitionId":"7175656e-7473-8000-8000-000000000004","partition":"cust-42",` +
        `"leaseId":"${LEASE}","consumerGroup":"billing","deliveryAttempt":1,"offset":17}` +
        `],"partitionsClaimed":1}`,
    );
  });

  /** Pops 300 messages without transaction ids, and returns the last word of each id, and the offsets. */
  function popRun(ids: { low?: number; clientIds?: Uint32Array }, baseOffset = 0) {
    const entry = new Entry();
    const items = Array(300).fill('{"queue":"q","payload":1}').join();
    const span = entry.append(items, baseOffset, null, ids);
    const { messages } = JSON.parse(entry.render({ claims: [claimOf([span])] })!);
    expect(messages.filter((it) => it.id !== it.transactionId)).toEqual([]);
    return messages.map(({ id, offset }) => [Number.parseInt(id.slice(-8), 16), offset]);
  }

  it.each([
    [0, 0],
    [0x9fff_ff80, 999_900],
    [0xffff_ff80, 1_999_900],
  ])('counts ids up from %i and offsets from %i, across every carry', (low, offset) => {
    const expected = Array.from({ length: 300 }, (_, i) => [(low + i) >>> 0, offset + i]);
    expect(popRun({ low }, offset)).toEqual(expected);
  });

  it('keeps stored ids that do not count up, as those of routed copies', () => {
    const lows = Array.from({ length: 300 }, (_, i) => 7 * i + 1);
    const clientIds = new Uint32Array(lows.flatMap((low) => [1, 0x7000, 0x8000_0000, low]));
    expect(popRun({ clientIds })).toEqual(lows.map((low, i) => [low, i]));
  });

  it('splices payloads verbatim', () => {
    const payloads = [
      '{"n":9007199254740993,"x":1.0}',
      '{"a":1,"a":2,"__proto__":0}',
      '[ 1 ,\t2 ]',
      '"\\ud800\\u00e4"',
    ];
    const entry = new Entry();
    const items = payloads.map((payload) => `{"queue":"q","payload":${payload}}`).join(',');
    const text = entry.render({ claims: [claimOf([entry.append(items, 0)])] })!;
    for (const payload of payloads) expect(text).toContain(`"data":${payload},"producerSub"`);
    expect(() => JSON.parse(text) as unknown).not.toThrow();
  });

  it('orders several claims and spans, each with its own names, ids and offsets', () => {
    const entry = new Entry();
    const a = entry.append('{"queue":"q","payload":0},{"queue":"q","payload":1}', 5, 'me "x"');
    const b = entry.append('{"queue":"q","payload":2,"transactionId":"q\\"\\n"}', 7);
    const text = entry.render(
      {
        group: 'g"1',
        claims: [
          claimOf([{ ...a, first: 1, count: 1 }, b]),
          claimOf([{ ...a, count: 1 }], {
            partition: 'p"2',
            partitionNumber: 9,
            deliveryAttempt: 3,
          }),
        ],
      },
      '',
    )!;
    const response = JSON.parse(text) as { messages: Record<string, unknown>[] };
    expect(response).toMatchObject({ queue: '', partition: 'cust-42', partitionsClaimed: 2 });
    expect(response.messages).toMatchObject([
      { data: 1, offset: 6, producerSub: 'me "x"', transactionId: response.messages[0]!.id },
      { data: 2, offset: 7, producerSub: null, transactionId: 'q"\n', partition: 'cust-42' },
      { data: 0, offset: 5, partition: 'p"2', deliveryAttempt: 3, consumerGroup: 'g"1' },
    ]);
    expect(response.messages[0]!.id).toBe('0198f2c1-4d3a-7c10-9f2b-6a1e5d0c7b84');
    expect(response.messages[2]!.partitionId).toBe('7175656e-7473-8000-8000-000000000009');
  });

  it('writes the messages of a block as if each were delivered alone', () => {
    const entry = new Entry();
    // Ids begin at …83: two times sixteen pass a digit's end, in which case two digits change.
    const items = Array.from({ length: 40 }, (_, i) => {
      const txn = i % 9 === 5 ? `,"transactionId":"t-${i}"` : '';
      return `{"queue":"q","payload":${i % 3 === 0 ? `"${'x'.repeat(i)}"` : i}${txn}}`;
    });
    const span = entry.append(items.join(','), 95);
    const messagesOf = (first: number, count: number): unknown[] => {
      const text = entry.render({ claims: [claimOf([{ ...span, first, count }])] })!;
      return (JSON.parse(text) as { messages: unknown[] }).messages;
    };
    const alone = items.flatMap((_, i) => messagesOf(i, 1));
    expect(messagesOf(0, 40)).toEqual(alone);
    expect(messagesOf(7, 30)).toEqual(alone.slice(7, 37));
  });

  it('has no lease id at either level with commit on delivery', () => {
    const entry = new Entry();
    const claims = [claimOf([entry.append('{"queue":"q","payload":0}', 0)])];
    const text = entry.render({ claims, autoAck: true })!;
    expect(JSON.parse(text)).toMatchObject({ leaseId: '', messages: [{ leaseId: '' }] });
  });

  it('says nothing when nothing was delivered, unless conflation has to be echoed', () => {
    const entry = new Entry();
    expect(entry.render({})).toBeUndefined();
    expect(entry.render({ conflation: true })).toBe(
      '{"success":true,"queue":"orders","partition":"","partitionId":"","leaseId":"",' +
        '"consumerGroup":"billing","messages":[],"partitionsClaimed":0,"conflation":true}',
    );
    expect(entry.render({ conflationConflict: true })).toMatch(
      /"partitionsClaimed":0,"conflationConflict":true}$/,
    );
  });

  it('shows a trace id where one was stored', () => {
    const entry = new Entry();
    const span = entry.append('{"queue":"q","payload":0}', 0);
    const plain = entry.bytes;
    const traced = new Uint8Array(plain.length + 16);
    traced.set(plain.subarray(0, 56));
    traced.set(plain.subarray(56), 72);
    traced[1] = BLOCK_FLAG.ALL_MINTED | BLOCK_FLAG.HAS_TRACE_IDS;
    traced[71] = 5;
    const outcome: PopOutcome = {
      kind: 'pop',
      leaseId: [1, 2, 3, 4],
      autoAck: false,
      group: 'g',
      claims: [claimOf([{ ...span, blockSize: traced.length }])],
      messageCount: 1,
      emptyReason: undefined,
      isCut: false,
      conflation: false,
      conflationConflict: false,
    };
    const text = DECODER.decode(rendered(outcome, traced, 'q'));
    expect(JSON.parse(text)).toMatchObject({
      messages: [{ traceId: '00000000-0000-0000-0000-000000000005', data: 0 }],
    });
    traced[1] = BLOCK_FLAG.ALL_MINTED | BLOCK_FLAG.HAS_TRACE_IDS | BLOCK_FLAG.ENCRYPTED;
    expect(() => rendered(outcome, traced, 'q')).toThrow('this node has no key');
  });
});

describe('renderPopRefusal', () => {
  it('has the shape of a pop', () => {
    expect(DECODER.decode(renderPopRefusal('no "x"'))).toBe(
      '{"success":false,"error":"no \\"x\\"","messages":[]}',
    );
  });
});
