// A node of 512 MiB runs 100 routes and 20 readers of the feed over a long history of awkward messages.

import { SeededRng } from '@queen-ts/base';
import { caseCount } from '@queen-ts/base/testing';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { eventually } from '../support/eventually.ts';
import { metric } from '../upgrade/metric.ts';

const MIB = 2 ** 20;
const [SOURCES, ROUTES, READERS] = [10, 100, 20];
const DEADLINE_MS = 900_000;

/** Values of nearly the largest size that such a node accepts. */
const filled = (part) => part.repeat((15 * MIB) / part.length);
const AWKWARD = [
  () => `${filled('"a":1,')}"b":0`,
  () => `"rows":[${filled('{},')}0]`,
  () => `"deep":[${filled(`${'['.repeat(9000)}${']'.repeat(9000)},`)}0]`,
  () => `"text":"${filled('\\u00e9\\n')}"`,
];

/** The CPU time of the core thread in ms, which a busy machine does not stretch, and the process's own memory. */
function useOf(pid) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const cpuMs = parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8')) / 1e6;
  return { cpuMs, mib: /RssAnon:\s*(\d+)/.exec(status)[1] / 1024 };
}

test.runIf(process.platform === 'linux')(
  'all reach the end within the memory, and the core thread never stops for an election timeout',
  async ({ annotate }) => {
    const env = {
      QUEEN_MEMORY_LIMIT_BYTES: String(512 * MIB),
      NODE_OPTIONS: '--max-old-space-size=256',
    };
    const broker = await BrokerProcess.launch({ env });
    onTestFinished(() => broker.dispose());
    const call = async (path, body?) => {
      const init = body && {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body,
      };
      const response = await fetch(`${broker.url}/api/v1/${path}`, init);
      const text = Buffer.from(await response.arrayBuffer()).toString('latin1');
      expect(response.status, text.slice(0, 200)).toBeLessThan(300);
      return text;
    };
    const rng = new SeededRng(83);
    const noise = Buffer.from(
      Uint32Array.from({ length: MIB / 4 }, () => rng.u32()).buffer,
    ).toString('base64');
    // The number of messages of each source with each `k`. A route takes one value, and most values have no route.
    const counts = Array.from({ length: SOURCES }, () => new Uint32Array(100));
    for (let round = 0, bytes = 0; bytes < caseCount(2000) * 1e6; round += 1) {
      const source = round % SOURCES;
      const item = (members, k = rng.u32() % 100) => {
        counts[source][k] += 1;
        return `{"queue":"s${source}","partition":"p${rng.u32() % 20}","headers":{"k":"${k}"},"payload":{${members},"k":${k}}}`;
      };
      const size = round % 47 === 20 ? 200 : [10_000, 30_000, 300_000][round % 3];
      const items =
        round % 151 === 50
          ? [item(AWKWARD[Math.floor(round / 151) % 4](), 0)]
          : Array.from({ length: 1e6 / (size + 300) }, (_, i) =>
              item(`"x":"${noise.slice(i * size, (i + 0.1) * size).padEnd(size)}"`),
            );
      if (round % 1000 === 500) {
        // Nearly the most messages that a push may have, in one block.
        items.push(
          Array.from({ length: 250_000 }).fill(`{"queue":"s${source}","payload":{"k":99}}`).join(),
        );
        counts[source][99] += 250_000;
      }
      const body = `{"items":[${items.join()}]}`;
      await call('push', body);
      bytes += body.length;
    }
    const term = await metric(broker, 'queen_raft_term');

    const route = async (_, i) => {
      const [source, k] = [i % SOURCES, Math.floor(i / SOURCES)];
      await call(
        'configure',
        JSON.stringify({
          queue: `r${i}`,
          from: `s${source}`,
          where: `data.k = ${k}`,
          start: 'all',
        }),
      );
      return [`r${i}`, counts[source][k]];
    };
    const copy = async () => {
      const expected = Object.fromEntries(await Promise.all(Array.from({ length: ROUTES }, route)));
      // A large page of the feed fills the budget of unread responses for a moment, and the list then gets 429.
      const list = async () =>
        JSON.parse(await eventually('the list', () => call('resources/queues?search=r'))).queues;
      await eventually(
        'the copies',
        async () => (await sleep(2000), (await list()).every((it) => !it.route.catchingUp)),
        DEADLINE_MS,
      );
      expect(Object.fromEntries((await list()).map((it) => [it.name, it.messages.total]))).toEqual(
        expected,
      );
    };
    const read = async (_, i) => {
      const [source, below] = [i % SOURCES, i < 3 ? 100 : 3];
      // The second name keeps the readers from sharing their history.
      const query = {
        queues: [`s${source}`, `own${i}`],
        where:
          below < 100 ? `${i < SOURCES ? 'data.k' : 'headers.k'} in (0, 1, 2, '0', '1', '2')` : '',
        maxBytes: 16 * MIB,
      };
      let count = 0;
      for (let page = { next: 1 }; !page.caughtUp;) {
        const text = await call('feed', JSON.stringify({ ...query, from: page.next }));
        count += text.match(/"position":/g)?.length ?? 0;
        page = JSON.parse(`{${text.slice(text.lastIndexOf('"next":'))}`);
      }
      expect(count).toBe(counts[source].slice(0, below).reduce((a, b) => a + b));
    };
    const work = Promise.all([copy(), ...Array.from({ length: READERS }, read)]).then(() => true);
    const peak = { mib: 0, cpuMs: 0 };
    while (!(await Promise.race([work, sleep(100, false)]))) {
      const before = useOf(broker.pid);
      await broker.client.request('GET', '/health');
      const { mib, cpuMs } = useOf(broker.pid);
      Object.assign(peak, {
        mib: Math.max(peak.mib, mib, before.mib),
        cpuMs: Math.max(peak.cpuMs, cpuMs - before.cpuMs),
      });
    }
    await annotate(`${Math.round(peak.mib)} MiB, ${Math.round(peak.cpuMs)} ms`);
    expect(peak.mib).toBeLessThan(512);
    expect(peak.cpuMs).toBeLessThan(1000);
    expect(await metric(broker, 'queen_raft_term')).toBe(term);
  },
  DEADLINE_MS,
);
