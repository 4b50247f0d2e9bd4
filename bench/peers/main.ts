// `npm run bench:peers`: the same load on this broker and on others that sync every write. They run one after the
// other, on loopback, with their data in a temporary folder. Exit code 1 when something that is wanted against one of
// them was missed.
//
//   npm run bench:peers -- --only queen,redis --seconds 10 --runs 3 --json peers.json

import { conclude } from '../bars/conclude.ts';
import { machineText, thisMachine } from '../machine.ts';
import { median } from '../statistics.ts';
import { textTable } from '../text-table.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { contestants } from './contestants.ts';
import type { Contestant } from './contestants.ts';
import { LOADS, sdkGoalText, SINGLES, wantedFigures } from './loads.ts';
import type { NamedLoad } from './loads.ts';
import type { PeerRates } from './peer.ts';

const HEAD = [
  'acked msg/s',
  'push p50 ms',
  'p99 ms',
  'CPU s a million',
  'the same, clients',
  'cores of the clients',
];

const ALL = contestants();
const { chosen, chosenLoads, seconds, warmupSeconds, runs, json } = readToolOptions(
  'npm run bench:peers -- [options]',
  {
    only: { type: 'string', what: `some of ${ALL.map(({ key }) => key).join(', ')}` },
    loads: {
      type: 'string',
      what: `some of ${LOADS.map(({ key }) => key).join(', ')}: the entity load, messages a push, or 500 msg/s`,
    },
    seconds: { type: 'string', default: '8', what: 'length of each load' },
    'warmup-seconds': { type: 'string', default: '3', what: 'load before each measurement' },
    runs: { type: 'string', default: '1', what: 'runs of each broker; figures are their medians' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    chosen: choose('broker', ALL, values.only),
    chosenLoads: choose('load', LOADS, values.loads),
    seconds: wholeNumber('seconds', values.seconds, 1),
    warmupSeconds: wholeNumber('warmup-seconds', values['warmup-seconds'], 0),
    runs: wholeNumber('runs', values.runs, 1),
    json: values.json,
  }),
);
const machine = thisMachine();
/** Why a broker was not measured, by its key. */
const reasons = new Map<string, string>();
const measured = new Map<string, Map<NamedLoad, PeerRates[]>>();
for (let run = 0; run < runs; run += 1) {
  for (const contestant of chosen) await measure(contestant);
}
const results = new Map(
  [...measured].map(([key, loads]) => {
    return [key, new Map([...loads].map(([load, rates]) => [load, medians(rates)]))] as const;
  }),
);
for (const load of chosenLoads) console.log(`\n${tableOf(load)}`);
const goal = sdkGoalText(results);
if (goal !== undefined) console.log(`\n${goal}`);
console.log(`\n${machineText(machine)}\n`);
const details = chosen.map(({ key }) => {
  const loads = [...(results.get(key) ?? [])].map(([{ name }, rates]) => ({ name, ...rates }));
  return { key, reason: reasons.get(key), loads };
});
conclude({ figures: wantedFigures(results), details: { machine, contestants: details } }, json);
// Clients of other brokers may keep timers.
process.exit();

async function measure({ key, name, missing, use }: Contestant): Promise<void> {
  if (missing !== undefined) {
    reasons.set(key, missing);
    return;
  }
  process.stderr.write(`${name}\n`);
  const loads = measured.get(key) ?? new Map<NamedLoad, PeerRates[]>();
  measured.set(key, loads);
  try {
    await use(async (run) => {
      // Else the first load alone would pay for compiling, in brokers and clients alike.
      await run({ ...SINGLES.load, seconds: 2 * seconds, warmupSeconds });
      for (const named of chosenLoads) {
        const rates = await run({ ...named.load, seconds, warmupSeconds });
        loads.set(named, [...(loads.get(named) ?? []), rates]);
        process.stderr.write(`  ${named.name}: ${Math.round(rates.ackedPerSecond)} msg/s\n`);
      }
    });
  } catch (error) {
    reasons.set(key, (error as Error).message);
    process.exitCode = 1;
  }
}

function medians(rates: readonly PeerRates[]): PeerRates {
  const of = (field: keyof PeerRates): number => median(rates.map((it) => it[field]));
  return {
    pushedPerSecond: of('pushedPerSecond'),
    ackedPerSecond: of('ackedPerSecond'),
    pushP50Ms: of('pushP50Ms'),
    pushP99Ms: of('pushP99Ms'),
    cpuSecondsPerMillion: of('cpuSecondsPerMillion'),
    clientCores: of('clientCores'),
  };
}

function tableOf(load: NamedLoad): string {
  const rows = chosen.map(({ key, name }) => {
    const rates = results.get(key)?.get(load);
    if (rates === undefined) return [`${name}: ${reasons.get(key)}`, ...HEAD.map(() => '')];
    return [
      name,
      Math.round(rates.ackedPerSecond).toLocaleString('en-US'),
      rates.pushP50Ms.toFixed(2),
      rates.pushP99Ms.toFixed(1),
      rates.cpuSecondsPerMillion.toFixed(1),
      ((rates.clientCores / rates.ackedPerSecond) * 1e6).toFixed(1),
      rates.clientCores.toFixed(2),
    ];
  });
  return textTable([load.name, ...HEAD], rows).join('\n');
}

function choose<T extends { readonly key: string }>(
  what: string,
  all: readonly T[],
  list: string | undefined,
): readonly T[] {
  if (list === undefined) return all;
  const keys = list.split(',').map((key) => key.trim());
  const unknown = keys.filter((key) => !all.some((it) => it.key === key));
  if (unknown.length > 0) throw new Error(`no ${what} ${unknown.join(', ')}`);
  return all.filter(({ key }) => keys.includes(key));
}
