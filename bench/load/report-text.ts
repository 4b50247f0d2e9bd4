// The result of a run for the terminal.

import { FULL, limitOf, percent } from './limit.ts';
import { OPERATIONS } from './recorder.ts';
import type { LatencySummary } from './recorder.ts';
import type { LoadResult, Second } from './result.ts';

const COLUMN = 11;

/** One line a second while the load runs. */
export function liveLine(second: Second): string {
  const { at, isMeasured, pushed, popped, acked, errors, latencies, memoryBytes } = second;
  const figures = `push ${whole(pushed)}/s  pop ${whole(popped)}/s  ack ${whole(acked)}/s`;
  const times = `push p99 ${p99Of(latencies.push)}  end to end p99 ${p99Of(latencies.endToEnd)}`;
  const memory = memoryBytes === undefined ? '' : `  ${whole(memoryBytes / 1e6)} MB`;
  const warnings = Object.entries(errors).map(([what, count]) => `  ${what}: ${count}`);
  return `${at.toFixed(0).padStart(5)} s${isMeasured ? ' ' : '*'} ${figures}  ${times}${memory}${warnings.join('')}`;
}

/** The tables at the end. */
export function formatResult(result: LoadResult): string {
  const { seconds, latencies, errors, generator, cluster, verification } = result;
  const { leftQueues, options } = result;
  const lines = [
    '',
    `${seconds.toFixed(1)} s: pushed ${whole(result.pushedPerSecond)} msg/s ` +
      `(${result.pushedMegabytesPerSecond.toFixed(1)} MB/s), popped ${whole(result.poppedPerSecond)} msg/s, ` +
      `acked ${whole(result.ackedPerSecond)} msg/s`,
    '',
    row('ms', 'count', 'p50', 'p90', 'p99', 'p99.9', 'max'),
  ];
  for (const operation of OPERATIONS) {
    const { count, p50, p90, p99, p999, max } = latencies[operation];
    if (count > 0) lines.push(row(operation, whole(count), ...[p50, p90, p99, p999, max].map(ms)));
  }
  const busy = `${(generator.busiestThread * 100).toFixed(0)} %`;
  lines.push('', `generator: ${generator.cores.toFixed(2)} cores, busiest thread ${busy}`);
  if (isGeneratorBound(result)) {
    lines.push('the generator is the bound: the cluster can do more than this');
  }
  if (cluster !== undefined) {
    const { cpuSeconds, cpuSecondsPerMillion, memoryBytes } = cluster;
    lines.push(
      `cluster: ${cpuSeconds.toFixed(1)} CPU s, ${cpuSecondsPerMillion.toFixed(1)} CPU s a million messages, ` +
        `${whole(memoryBytes / 1e6)} MB resident`,
    );
  }
  lines.push(...memberLines(result));
  for (const [what, count] of Object.entries(errors)) lines.push(`errors: ${what}: ${count}`);
  const { expected, lost, duplicates, outOfOrder, gaps, inDoubt } = verification;
  lines.push(
    '',
    `verified ${whole(expected)} deliveries: lost ${lost}, duplicates ${duplicates}, ` +
      `out of order ${outOfOrder}, gaps ${gaps}${inDoubt === 0 ? '' : `, partitions not judged ${inDoubt}`}`,
  );
  if (leftQueues.length > 0) {
    const more = leftQueues.length > 1 ? ` and ${whole(leftQueues.length - 1)} more` : '';
    const why = options.keep ? 'kept' : 'could not be deleted';
    lines.push(`${why}: queue ${leftQueues[0]}${more}`);
  }
  return lines.join('\n');
}

/** Whether a generator thread was nearly always busy, in which case the cluster may be faster than measured. */
export function isGeneratorBound({ generator }: Pick<LoadResult, 'generator'>): boolean {
  return generator.busiestThread >= FULL;
}

function memberLines(result: LoadResult): string[] {
  const { members } = result;
  if (members.length === 0) return [];
  const kinds = Object.keys(members[0]!.threads);
  const rows = members.map(({ url, leader, threads, cores, writing, writeMs }) => {
    const shares = Object.values(threads).map(({ run }) => percent(run));
    const cells = [...shares, cores.toFixed(2), percent(writing), ms(writeMs)];
    return `${row(leader ? 'leader' : 'follower', ...cells)}  ${url}`;
  });
  const head = row('busy', ...kinds, 'cores', 'writing', 'write ms');
  return ['', head, ...rows, `limit: ${limitOf(result, members)}`];
}

function row(name: string, ...cells: readonly string[]): string {
  return name.padEnd(COLUMN) + cells.map((cell) => cell.padStart(COLUMN)).join('');
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

function p99Of({ count, p99 }: LatencySummary): string {
  return count === 0 ? '-' : `${ms(p99)} ms`;
}

function ms(value: number): string {
  return value.toFixed(value < 10 ? 2 : 1);
}
