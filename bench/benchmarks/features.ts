// The rate of each feature through the SDK and the command line, with default options, beside that of a plain message.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { FEATURES } from '../load/features.ts';
import type { Feature, Scene } from '../load/features.ts';
import { someOf, toggle, whole } from '../options.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';

const RATE = 'rate (1/s)';
const NAMES = Object.keys(FEATURES);

/** Of a feature that has no target of its own. */
const RATIO_MIN = 0.33;

export const benchmark = defineBenchmark({
  what: 'each feature with default options beside a plain message, the worst first',
  options: {
    only: someOf(NAMES),
    nodes: whole(1, 'members of the cluster'),
    unlimited: toggle('lifts the default limit of 5,000 ephemeral messages a second'),
    bytes: whole(240, 'size of a payload'),
    entities: whole(20_000, 'partitions or keys'),
    callers: whole(200, 'calls that are open at once'),
    seconds: whole(5, 'length of each measurement'),
  },
  quick: '--seconds=1 --callers=20 --entities=100',
  measure: async (run, { only, nodes, unlimited, bytes, ...sizes }) => {
    const contestant =
      (feature: Feature): Measure =>
      async (stage) => {
        const urls = (
          await stage.cluster(nodes, unlimited ? { QUEEN_EPHEMERAL_RATE: '0' } : {})
        ).map(({ url }) => url);
        const module = pathToFileURL(join(stage.checkout, 'packages/client/dist/node.js'));
        const sdk = (await import(module.href)) as Scene['sdk'];
        const queen = new sdk.Queen({ urls, handleSignals: false });
        stage.defer(() => queen.close());
        const payload = { filling: 'x'.repeat(bytes) };
        return { [RATE]: await feature.measure({ ...sizes, stage, urls, sdk, queen, payload }) };
      };
    await run.fresh(Object.fromEntries(only.map((name) => [name, contestant(FEATURES[name]!)])));
    const baseOf = (name: string): string => FEATURES[name]!.beside ?? 'message';
    const ratioOf = (name: string): number =>
      run.median(name, RATE) / run.median(baseOf(name), RATE);
    const compared = only.filter((name) => name !== 'message');
    for (const name of compared.toSorted((a, b) => ratioOf(a) - ratioOf(b)))
      run.ratio(RATE, [name, baseOf(name)], atLeast(FEATURES[name]!.ratioMin ?? RATIO_MIN));
  },
});
