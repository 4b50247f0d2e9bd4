// Runs Kafka's clients, tools and applications against our Kafka port, and prints a table of the results.

import { inspect } from 'node:util';
import { NotInstalled } from '@queen-ts/bench/programs';
import { ROOT, Stage } from '@queen-ts/bench/stage';
import { textTable } from '@queen-ts/bench/text-table';
import { readToolOptions } from '@queen-ts/bench/tool-options';
import { chosenScenarios } from '../../../support/scenario-choice.ts';
import { connect, consoleTools, streams } from './applications.ts';
import { compare } from './comparison/compare.ts';
import { badConnections } from './connections.ts';
import { EXACTLY_ONCE } from './exactly-once.ts';
import { failover } from './failover.ts';
import { kafkaGoGaps } from './gaps.ts';
import { groupProtocols } from './group-protocols.ts';
import { LIBRARIES, tryLibrary } from './libraries.ts';
import { changeOfSite, movingBack } from './sites.ts';
import { streamsSoak } from './streams-soak.ts';
import { startApacheKafka, startQueen } from './targets.ts';
import type { StartTarget } from './targets.ts';

/** Resolves with a few words on what it saw. */
type Check = (stage: Stage, start: StartTarget) => Promise<string>;

const CHECKS: Readonly<Record<string, Check>> = {
  ...Object.fromEntries(Object.keys(LIBRARIES).map((it) => [it, tryLibrary.bind(null, it)])),
  'kafka-go': kafkaGoGaps,
  tools: consoleTools,
  streams,
  connect,
  comparison: compare,
  failover,
  protocols: groupProtocols,
  connections: badConnections,
  sites: changeOfSite,
  'moving-back': movingBack,
  ...EXACTLY_ONCE,
  soak: streamsSoak,
};

const NAMES = Object.keys(CHECKS);

const { names, start } = readToolOptions(
  'npm run test:kafka -- [options]',
  {
    only: { type: 'string', what: `run only these, with commas: ${NAMES.join(', ')}` },
    'apache-kafka': {
      type: 'boolean',
      what: 'run against Apache Kafka, to tell a fault of a check from one of ours (without those that control the nodes)',
    },
  },
  ({ only, 'apache-kafka': isApache }) => ({
    names: chosenScenarios(
      only,
      isApache
        ? NAMES.filter(
            (it) =>
              ![
                'failover',
                'protocols',
                'connections',
                'sites',
                'moving-back',
                'soak',
                'kafka-go',
              ].includes(it) && !(it in EXACTLY_ONCE),
          )
        : NAMES,
      '--only',
    ).filter((it) => it !== 'soak' || only !== undefined),
    start: isApache ? startApacheKafka : startQueen,
  }),
);

const rows: string[][] = [];
for (const name of names) {
  const startedMs = performance.now();
  const [result, seen] = await run(name);
  rows.push([name, result, String(Math.round((performance.now() - startedMs) / 1000)), seen]);
}
const passedCount = rows.filter(([, result]) => result === 'PASS').length;
const width = Math.max(...rows.map((row) => row[3]!.length));
const [head, ...body] = [['check', 'result', 'seconds', 'what it saw'], ...rows].map((row) =>
  row.with(3, row[3]!.padEnd(width)),
);
say(`\n${textTable(head!, body)}\n`);
say(`${passedCount} passed, ${rows.length - passedCount} failed`);
process.exit(passedCount === rows.length ? 0 : 1);

async function run(name: string): Promise<[result: string, seen: string]> {
  say(`running ${name}`);
  const stage = new Stage(ROOT);
  try {
    return ['PASS', await CHECKS[name]!(stage, start)];
  } catch (error) {
    if (error instanceof NotInstalled) return ['MISSING', error.message];
    say(inspect(error));
    const lines = stage.nodes.flatMap(({ log }) => log.split('\n'));
    const warnings = lines.filter((line) => /warn|error|fatal/i.test(line)).slice(-10);
    if (warnings.length > 0) say(`the broker's last warnings:\n${warnings.join('\n')}`);
    return ['FAIL', (error as Error).message.split('\n', 1)[0]!.slice(0, 100)];
  } finally {
    await stage.close();
  }
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
