// Sends oversized bodies to a node with a small heap. It must respond to each, and live.

import { gzipSync } from 'node:zlib';
import { transactionBody } from '../../support/binary-forms.ts';
import { BrokerProcess } from '../../support/broker-process.ts';
import type { ReceivedResponse } from '../../support/http-client.ts';
import type { Random } from '../random.ts';
import type { OversizedCase } from './oversized-bodies.ts';

/** The heap that a node must get by with. */
const SMALL_HEAP = { NODE_OPTIONS: '--max-old-space-size=256' } as const;

/** Nearly the default limit of a body: the example around the filler needs room too. */
export const FULL_SIZE = 64 * 1024 * 1024 - 8192;

const ERROR_BYTES_MAX = 2048;

/** What came of one case. */
export interface OversizedResult {
  readonly name: string;
  readonly status: number;
  /** CPU time of the node, on all its threads. */
  readonly cpuMs: number;
  readonly problem: string | undefined;
}

/** Runs the cases one by one, each plain, gzipped or, for a transaction, in the binary form. */
export async function* runOversized(
  cases: readonly OversizedCase[],
  { random, sizeOf }: { readonly random: Random; readonly sizeOf: (it: OversizedCase) => number },
): AsyncGenerator<OversizedResult> {
  const broker = await BrokerProcess.launch({ env: SMALL_HEAP });
  try {
    for (const sent of cases) {
      const { id, method, path } = sent.route;
      const form = random.pick(['plain', 'gzip', ...(id === 'transaction' ? ['binary'] : [])]);
      const body = encoded(sent.build(sizeOf(sent)), form);
      const name = `${sent.name} (${form})`;
      const headers = {
        'content-length': String(body.length),
        ...(form === 'gzip' && { 'content-encoding': 'gzip' }),
      };
      try {
        const before = await cpuMs(broker);
        const target = path.replaceAll(/\{\w+\}/g, '1');
        const response = await broker.client.request(method, target, { body, headers });
        const problem = problemOf(sent, response);
        yield { name, status: response.status, cpuMs: (await cpuMs(broker)) - before, problem };
      } catch (error) {
        const cause = /FATAL.*|"level":60.*/.exec(broker.log.slice(-20_000))?.[0] ?? String(error);
        yield { name, status: 0, cpuMs: 0, problem: `no response: ${cause.slice(0, 300)}` };
        await broker.dispose();
        await broker.start();
      }
    }
  } finally {
    await broker.dispose();
  }
}

function encoded(json: Buffer, form: string): Buffer {
  if (form === 'binary') return transactionBody({ head: json.toString() }, []);
  return form === 'gzip' ? gzipSync(json, { level: 1 }) : json;
}

function problemOf(
  { mustBeRefused }: OversizedCase,
  { status, text }: ReceivedResponse,
): string | undefined {
  // Authentication is off here, and the routes of keys say so once they have accepted the body.
  if (text.includes('"not_configured"'))
    return mustBeRefused ? 'accepted by its parser' : undefined;
  if (status >= 500) return `${status} ${text.slice(0, 200)}`;
  if (status >= 400) {
    return text.length > ERROR_BYTES_MAX ? `an error of ${text.length} bytes` : undefined;
  }
  return mustBeRefused && !text.includes('"success":false') ? `accepted with ${status}` : undefined;
}

async function cpuMs(broker: BrokerProcess): Promise<number> {
  const { text } = await broker.client.request('GET', '/metrics/prometheus');
  return 1000 * Number(/^process_cpu_seconds_total\S* (\S+)$/m.exec(text)![1]);
}
