// `npm run bench:profile`: where the time of a node goes. Loads a fresh one with pushes, then with pops and acks, and
// profiles its core thread meanwhile; or shows a profile that `node --cpu-prof` has written.
//
//   npm run bench:profile -- --load pop --rows 30
//   npm run bench:profile -- --file CPU.….cpuprofile

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { nodeLoad, withNode } from './bars/single-node.ts';
import type { BrokerProcess } from './broker-process.ts';
import type { LoadOptions } from './load/options.ts';
import type { LoadResult, Second } from './load/result.ts';
import { drainBacklog, runLoad } from './load/run.ts';
import { inSources } from './profile-sources.ts';
import { summarize } from './profile-summary.ts';
import type { Profile, Share } from './profile-summary.ts';
import { textTable } from './text-table.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const PROBE = new URL('cpu-probe.ts', import.meta.url).href;
const PARTITIONS = 1000;
/** About what a node stores in a second. */
const BACKLOG_PER_SECOND = 100_000;

/** A load. */
type Drive = (load: LoadOptions, onSecond: (second: Second) => void) => Promise<LoadResult>;

const LOADS: Readonly<Record<string, Drive>> = {
  push: (load, onSecond) => runLoad({ ...load, consumers: 0 }, onSecond),
  pop: (load, onSecond) => drainBacklog(load, load.seconds * BACKLOG_PER_SECOND, onSecond),
  all: runLoad,
};

const { file, loads, rows, seconds, workers, batch } = readToolOptions(
  'npm run bench:profile -- [options]',
  {
    load: {
      type: 'string',
      default: 'push,pop',
      what: 'what to profile; pop: pops and acks; all: pushes too',
    },
    seconds: { type: 'string', default: '15', what: 'length of the load' },
    workers: { type: 'string', default: '0', what: 'HTTP worker threads of the node' },
    batch: { type: 'string', default: '100', what: 'messages per push' },
    rows: { type: 'string', default: '20', what: 'most lines of a table' },
    file: { type: 'string', what: 'a profile to show instead' },
  },
  (values) => {
    const names = values.load.split(',');
    const unknown = names.find((name) => !Object.hasOwn(LOADS, name));
    if (unknown !== undefined) throw new Error(`--load wants push or pop, not ${unknown}`);
    return {
      file: values.file === undefined ? undefined : readFileSync(values.file, 'utf8'),
      loads: names,
      workers: wholeNumber('workers', values.workers, 0),
      batch: wholeNumber('batch', values.batch, 1),
      rows: wholeNumber('rows', values.rows, 1),
      seconds: wholeNumber('seconds', values.seconds, 2),
    };
  },
);
if (file !== undefined) print(JSON.parse(file) as Profile);
else {
  for (const name of loads) {
    const profile = await withNode((node) => profileOf(node, LOADS[name]!), {
      preload: PROBE,
      environment: { QUEEN_HTTP_WORKERS: String(workers) },
    });
    const what = name === 'pop' ? 'pops and acks of what came in pushes' : 'pushes';
    console.log(`\n${name}: ${what} of ${batch} messages of 256 B, ${PARTITIONS} partitions`);
    print(profile);
  }
}

/** From the end of the first measured second on. */
async function profileOf(node: BrokerProcess, drive: Drive): Promise<Profile> {
  let isProfiling = false;
  const load = nodeLoad(node, { partitions: PARTITIONS, seconds, prefill: false });
  // Single messages need many connections to fill an entry.
  await drive({ ...load, batch, ...(batch === 1 && { producers: 64 }) }, (second) => {
    if (isProfiling || !second.isMeasured) return;
    isProfiling = true;
    node.child.send('start');
  });
  const answered = once(node.child, 'message');
  node.child.send('stop');
  const [profile] = (await answered) as [Profile];
  return profile;
}

function print(profile: Profile): void {
  const { busyUs, totalUs, byPackage, byFunction } = summarize(inSources(profile));
  console.log(`busy ${(busyUs / 1e6).toFixed(2)} s of ${(totalUs / 1e6).toFixed(2)} s`);
  printShares('package', byPackage, busyUs);
  printShares('function, its own time', byFunction, busyUs);
}

function printShares(what: string, shares: readonly Share[], busyUs: number): void {
  const lines = shares.slice(0, rows).map(([name, us]) => {
    return [name, (us / 1000).toFixed(0), ((100 * us) / busyUs).toFixed(1)];
  });
  console.log(`\n${textTable([what, 'ms', '%'], lines).join('\n')}`);
}
