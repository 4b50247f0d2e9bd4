// A backup of one node at half its capacity: its speed, its memory, and its effect on the p99 of
// pushes. The backup is then restored, and must hold the earlier messages once and in order.

import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Recorder } from '../load/recorder.ts';
import { unset, whole } from '../options.ts';
import { MIB } from '../probes/node-use.ts';
import { processUse } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn } from '../runner/loads.ts';
import type { Stage } from '../runner/stage.ts';
import { hasSettled, timed } from '../runner/timing.ts';
import { consumeAll, openTraffic, pushUntil } from '../runner/traffic.ts';

const MESSAGES = '--size=1024 --payload=random --dedup=on --partitions=100';
const STEADY = `${MESSAGES} --batch=10 --producers=64`;

export const benchmark = defineBenchmark({
  what: 'a backup under load, and its restore',
  options: {
    mib: whole(1024, 'payloads stored before the backup, in MiB'),
    rate: unset(
      whole(1, 'pushes per second, of 10 messages; by default half of what a node can take'),
    ),
    seconds: whole(10, 'load before and after the backup, and to find the capacity'),
  },
  quick: '--mib=2 --rate=20 --seconds=1',
  rounds: 1,
  measure: (run, { mib, rate, seconds, warmupSeconds }) =>
    run.alone(async (stage) => {
      const offered =
        rate === undefined
          ? Math.ceil((await capacity(stage, seconds, warmupSeconds)) / 2)
          : 10 * rate;
      const [node, file] = [await stage.node(), join(stage.folder(), 'backup')];
      const stored = await openTraffic(loadOn([node], `${MESSAGES} --batch=1024 --producers=1`));
      const pushed = await pushUntil(stored, (messages) => messages >= mib * 1024);
      const load = await openTraffic(loadOn([node], `${STEADY} --rate=${offered}`));
      const producing = load.produce();
      await delay(warmupSeconds * 1000);
      load.recorder.take();
      const [without, during] = [new Recorder(), new Recorder()];
      const quietMib = await peakMib(node.pid!, delay(seconds * 1000));
      without.add(load.recorder.take());
      const creating = backupCommand(stage, ['create', file, '--url', node.url]);
      const busyMib = await peakMib(node.pid!, creating);
      during.add(load.recorder.take());
      await delay(seconds * 1000);
      load.stopProducers();
      await producing;
      without.add(load.recorder.take());
      await node.dispose();

      const dataDirectory = stage.folder();
      const withoutMs = without.latencies().push.p99;
      const created = await creating;
      const createSeconds = Number(created['create (s)']);
      const values: Values = {
        'offered load (msg/s)': offered,
        'load during the backup (msg/s)': during.messages.pushed / createSeconds,
        'backup speed (MB/s)': [statSync(file).size / 1e6 / createSeconds, atLeast(30)],
        ...created,
        'backup size (MiB)': statSync(file).size / MIB,
        "broker's peak memory before (MiB)": quietMib,
        "broker's peak memory during the backup (MiB)": busyMib,
        'push p99 without a backup (ms)': withoutMs,
        'push p99 with ÷ without': [during.latencies().push.p99 / withoutMs, atMost(2)],
        ...(await backupCommand(stage, ['verify', file])),
        ...(await backupCommand(stage, ['restore', file, '--dir', dataDirectory])),
      };
      await stage.node({ dataDirectory, port: Number(new URL(node.url).port) });
      return { ...values, 'restored messages verified': await consumeAll(stored, pushed) };
    }),
});

/** The messages per second that a new node takes from producers that never pause. */
async function capacity(stage: Stage, seconds: number, warmupSeconds: number): Promise<number> {
  const node = await stage.node();
  const load = await openTraffic(loadOn([node], STEADY));
  const producing = load.produce();
  await delay(warmupSeconds * 1000);
  const before = load.recorder.messages.pushed;
  const elapsedMs = await timed(() => delay(seconds * 1000));
  const pushed = load.recorder.messages.pushed - before;
  load.stopProducers();
  await producing;
  await node.dispose();
  return (1000 * pushed) / elapsedMs;
}

/** Runs `queen-ts backup` to its end. */
async function backupCommand(stage: Stage, args: readonly string[]): Promise<Values> {
  const executable = join(stage.checkout, 'scripts/queen-ts.mjs');
  const child = stage.spawn(process.execPath, [executable, 'backup', ...args]);
  const elapsedMs = timed(() => once(child, 'exit'));
  const peak = await peakMib(child.pid!, elapsedMs);
  if (child.exitCode !== 0) throw new Error(`queen-ts backup ${args[0]} failed`);
  return { [`${args[0]} (s)`]: (await elapsedMs) / 1000, [`${args[0]}, peak memory (MiB)`]: peak };
}

/** Returns the most memory that a process and its children take until `work` settles. */
async function peakMib(pid: number, work: Promise<unknown>): Promise<number> {
  let peak = 0;
  for (const isOver = hasSettled(work); !isOver(); await delay(50)) {
    try {
      const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g);
      peak = Math.max(peak, processUse([pid, ...(children ?? []).map(Number)]).memoryBytes);
    } catch {
      // One of the processes has just ended.
    }
  }
  return peak / MIB;
}
