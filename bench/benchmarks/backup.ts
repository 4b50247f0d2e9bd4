// A backup of one node under a steady load: its duration, its memory, and its effect on the p99 of
// pushes. The backup is then restored, and must hold the earlier messages once and in order.

import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Recorder } from '../load/recorder.ts';
import { whole } from '../options.ts';
import { MIB } from '../probes/node-use.ts';
import { processUse } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn } from '../runner/loads.ts';
import type { Stage } from '../runner/stage.ts';
import { hasSettled, timed } from '../runner/timing.ts';
import { consumeAll, openTraffic, pushUntil } from '../runner/traffic.ts';

const MESSAGES = '--size=1024 --payload=random --dedup=on --partitions=100';

export const benchmark = defineBenchmark({
  what: 'a backup under load, and its restore',
  options: {
    mib: whole(1024, 'payloads stored before the backup, in MiB'),
    rate: whole(300, 'pushes per second, of 10 messages'),
    seconds: whole(10, 'load before and after the backup'),
  },
  quick: '--mib=2 --rate=20 --seconds=1',
  rounds: 1,
  measure: (run, { mib, rate, seconds, warmupSeconds }) =>
    run.alone(async (stage) => {
      const [node, file] = [await stage.node(), join(stage.folder(), 'backup')];
      const stored = await openTraffic(loadOn([node], `${MESSAGES} --batch=1024 --producers=1`));
      const pushed = await pushUntil(stored, (messages) => messages >= mib * 1024);
      const steady = `${MESSAGES} --batch=10 --producers=64 --rate=${10 * rate}`;
      const load = await openTraffic(loadOn([node], steady));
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
      const values: Values = {
        ...(await creating),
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

/** Runs `queen-ts backup` to its end. */
export async function backupCommand(stage: Stage, args: readonly string[]): Promise<Values> {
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
