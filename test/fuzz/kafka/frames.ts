// Random Kafka requests, built from the layouts of the offered APIs, and random damage to them.

import { APIS, batchOf, CONSUMER_GROUP_HEARTBEAT, requestFrame } from '@queen-ts/kafka/testing';
import type { Api } from '@queen-ts/kafka/testing';
import { Random } from '../random.ts';

type WireType = Api['request'];

/** Few enough that requests meet each other's topics and groups. */
const NAMES = ['a', 'b', 'c'];

const WORDS = [
  '',
  '.',
  'consumer',
  'PLAIN',
  'retention.ms',
  'cleanup.policy',
  'compact',
  '-1',
  '7',
];
const ODD_TEXTS = ['\0', '__proto__', 'é\n\u001b', '\ufffd', 'x'.repeat(250), 'x'.repeat(32_767)];

const PATTERN_PARTS = String.raw`a .* [a-c] (b+)+ | ( {999} \pL \Q (?i)`.split(' ');

/** Times and sizes are not among the ordinary numbers, so that few requests wait. */
const NUMBERS = [0, 0, 0, 1, 1, 2, 3, -1, -1, -2, 6000];

const BITS = { int8: 8, int16: 16, int32: 32, int64: 64 } as const;

/** One request. */
export interface FuzzCase {
  readonly api: Api;
  readonly version: number;
  /** With its size in front. */
  readonly frame: Uint8Array;
  readonly isDamaged: boolean;
}

/** The case at one position of a seed's sequence. */
export function caseAt(seed: number, position: number): FuzzCase {
  const random = new Random(seed, position);
  const api = random.pick([...APIS.values()]);
  const version = random.between(api.versionMin, api.versionMax);
  const body = {
    ...(valueOf(api.request, random) as object),
    ...(api === CONSUMER_GROUP_HEARTBEAT && validFields(random)),
  };
  const frame = Buffer.from(requestFrame(api, body, { version, correlationId: position }));
  const isDamaged = random.chance(35);
  return { api, version, frame: isDamaged ? damage(frame, random) : frame, isDamaged };
}

/** Few random heartbeats would reach the coordinator, so most fields get a value with which a member can join. */
function validFields(random: Random): object {
  const pattern = Array.from({ length: random.below(4) }, () => random.pick(PATTERN_PARTS)).join(
    '',
  );
  const fields = {
    memberEpoch: random.pick([0, 0, 1, 2, -1]),
    rebalanceTimeoutMs: 100,
    serverAssignor: random.pick([null, 'range', 'uniform']),
    subscribedTopicRegex: pattern,
    topicPartitions: [],
  };
  return Object.fromEntries(Object.entries(fields).filter(() => random.chance(90)));
}

function valueOf(type: WireType, random: Random): unknown {
  if (type.nullableFrom !== undefined && random.chance(25)) return null;
  switch (type.kind) {
    case 'struct':
      return Object.fromEntries(type.fields.map(([name, it]) => [name, valueOf(it, random)]));
    case 'array':
      return Array.from({ length: random.pick([0, 1, 1, 1, 2, 4]) }, () =>
        valueOf(type.element, random),
      );
    case 'bool':
      return random.chance(50);
    case 'string':
      return random.pick(
        random.weighted([
          [14, NAMES],
          [5, WORDS],
          [1, ODD_TEXTS],
        ]),
      );
    case 'uuid':
      return Buffer.alloc(16, random.below(2));
    case 'bytes':
      if (random.chance(50)) return Buffer.from(random.bytes(random.below(80)), 'latin1');
      return batchOf([{ key: random.pick(NAMES), value: random.pick(WORDS), timestamp: 1000 }]);
    default: {
      const limit = 2 ** (BITS[type.kind] - 1);
      return random.pick(random.chance(90) ? NUMBERS : [-limit, limit - 1, limit / 2]);
    }
  }
}

function damage(intact: Buffer, random: Random): Buffer {
  let frame = intact;
  for (let left = random.between(1, 3); left > 0 && frame.length > 4; left -= 1) {
    const at = random.between(4, frame.length - 1);
    const bytes = random.pick([
      [random.below(256)],
      [0x7f, 0xff, 0xff, 0xff],
      [0xff, 0xff],
      [0],
      [],
    ]);
    const rest = random.weighted([
      [6, at + bytes.length],
      [2, at],
      [1, at + 1],
      [1, Infinity],
    ]);
    frame = Buffer.concat([frame.subarray(0, at), Buffer.from(bytes), frame.subarray(rest)]);
  }
  frame.writeInt32BE(random.chance(90) ? frame.length - 4 : random.below(2 ** 32) | 0);
  return frame;
}
