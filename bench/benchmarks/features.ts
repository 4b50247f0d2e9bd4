// The rate of each feature through each interface, with default options, beside that of a plain message.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { reservePort } from '@queen-ts/base/testing';
import { CLI } from '../features/cli.ts';
import { CONSOLE } from '../features/console.ts';
import { HTTP } from '../features/http.ts';
import { KAFKA } from '../features/kafka.ts';
import { PYTHON } from '../features/python.ts';
import type { Feature, Features, Scene } from '../features/scene.ts';
import { SDK } from '../features/sdk.ts';
import { someOf, toggle, whole, wholes } from '../options.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import { membersOf } from '../runner/stage.ts';
import type { Stage } from '../runner/stage.ts';
import { inParallel, within } from '../runner/timing.ts';

const RATE = 'rate (1/s)';
const INTERFACES: Record<string, Features> = {
  sdk: SDK,
  http: HTTP,
  kafka: KAFKA,
  cli: CLI,
  python: PYTHON,
  console: CONSOLE,
};
const FEATURES: Features = Object.assign({}, ...Object.values(INTERFACES));

/** Of a feature that has no target of its own. */
const RATIO_MIN = 0.33;

/** A contestant fails if it takes this much longer than its warm-up and twenty times `--seconds`. */
const SLACK_SECONDS = 180;

interface Setup extends Pick<Scene, 'entities' | 'callers' | 'seconds' | 'warmupSeconds'> {
  readonly nodes: number;
  readonly bytes: number;
  readonly unlimited: boolean;
}

export const benchmark = defineBenchmark({
  what: 'each feature with default options beside a plain message, the worst first',
  options: {
    only: someOf([...Object.keys(INTERFACES), ...Object.keys(FEATURES)]),
    nodes: wholes('1', 'members of the cluster; each of several values is measured'),
    bytes: wholes('240', 'size of a payload; the same'),
    entities: wholes('20000', 'partitions or keys; the same'),
    unlimited: toggle('lifts the limit on ephemeral messages that 0.6.0 has, for --against'),
    callers: whole(200, 'calls that are open at once'),
    seconds: whole(5, 'length of each measurement'),
  },
  quick: '--seconds=1 --callers=20 --entities=100',
  measure: async (run, options) => {
    const names = [
      ...new Set(options.only.flatMap((it) => Object.keys(INTERFACES[it] ?? { [it]: 0 }))),
    ];
    const setups = options.nodes.flatMap((nodes) =>
      options.bytes.flatMap((bytes) =>
        options.entities.map((entities) => ({ ...options, nodes, bytes, entities })),
      ),
    );
    const pairs: { contestants: [string, string]; ratio: number; ratioMin: number }[] = [];
    for (const setup of setups) {
      const { nodes, bytes, entities } = setup;
      const suffix =
        setups.length === 1 ? '' : ` [${bytes} B, ${entities} entities, cluster of ${nodes}]`;
      await run.fresh(
        Object.fromEntries(
          names.map((name) => [
            name + suffix,
            async (stage: Stage) => ({ [RATE]: await rateOf(FEATURES[name]!, stage, setup) }),
          ]),
        ),
      );
      for (const name of names) {
        const { beside = 'message', ratioMin = RATIO_MIN } = FEATURES[name]!;
        const ratio = run.median(name + suffix, RATE) / run.median(beside + suffix, RATE);
        if (name !== beside && !Number.isNaN(ratio))
          pairs.push({ contestants: [name + suffix, beside + suffix], ratio, ratioMin });
      }
    }
    for (const { contestants, ratioMin } of pairs.toSorted((a, b) => a.ratio - b.ratio))
      run.ratio(RATE, contestants, atLeast(ratioMin));
  },
});

async function rateOf(feature: Feature, stage: Stage, setup: Setup): Promise<number> {
  const { nodes, bytes, unlimited, warmupSeconds, seconds } = setup;
  const brokers = await inParallel(
    feature.needsKafka ? nodes : 0,
    async () => `127.0.0.1:${await reservePort()}`,
  );
  const started = (await membersOf(nodes)).map(({ port, environment }, i) =>
    stage.node({
      port,
      environment: {
        ...environment,
        ...(unlimited && { QUEEN_EPHEMERAL_RATE: '0' }),
        ...(feature.needsKafka && { QUEEN_KAFKA_EMBEDDED: 'true', QUEEN_KAFKA_ADDR: brokers[i]! }),
      },
    }),
  );
  const urls = (await Promise.all(started)).map(({ url }) => url);
  const module = pathToFileURL(join(stage.checkout, 'packages/client/dist/node.js'));
  const sdk = (await import(module.href)) as Scene['sdk'];
  const queen = new sdk.Queen({ urls, handleSignals: false });
  stage.defer(() => queen.close());
  const payload = { filling: 'x'.repeat(bytes) };
  const measured = feature.measure({ ...setup, stage, urls, brokers, sdk, queen, payload });
  return within('the measurement', measured, 1000 * (warmupSeconds + 20 * seconds + SLACK_SECONDS));
}
