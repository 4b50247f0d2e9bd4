// Jobs on an aged cluster. Each one whose submit was confirmed must end with its own result.
// Some are delayed, and some depend on the one before, whose result they must get.

import type { Queen } from '@queen-ts/client';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { WorkloadKind } from '../chaos/workloads.ts';
import { Findings } from '../history/verdict.ts';
import { connect, outcomeOf, untilConsumed } from '../workloads/sdk.ts';
import type { NamedVerdict } from '../workloads/workload.ts';
import type { Timing } from './timing.ts';

const QUEUE = 'jobs';
const PAUSE_MS = 500;

export function jobs({ upgraded }: Timing): WorkloadKind {
  const inputs = new Map<string, number>();
  const judge = async (checker: string, queen: Queen): Promise<NamedVerdict> => {
    const findings = new Findings();
    for (const [id, input] of inputs) {
      const { state, result } = await queen.job(id).status();
      findings.expect(
        result === -input,
        () => `job ${input} is ${state}: ${JSON.stringify(result)}`,
      );
    }
    await queen.close();
    return { checker, ...findings.verdict({ job: inputs.size }) };
  };
  const make: WorkloadKind['make'] = (_, { urls }) => {
    const queen = connect(urls);
    const queue = () => queen.queue<{ input: number; expected: number[] }>(QUEUE).group('workers');
    return {
      reads: [],
      prepare: async () =>
        void (await queue().config({ leaseTime: 15, retryLimit: 1_000_000 }).create()),
      run: async (signal) => {
        await upgraded;
        void queue()
          .subscriptionMode('all')
          .concurrency(4)
          .each()
          .consume(({ data }, { results }) =>
            isDeepStrictEqual(results, data.expected) ? -data.input : { results },
          );
        let previous: string[] = [];
        for (let input = 1; !signal.aborted; input += 1) {
          const dependsOn = input % 3 === 0 ? previous : [];
          const expected = dependsOn.map((id) => -inputs.get(id)!);
          const options = {
            partition: input % 16,
            transactionId: input,
            dependsOn,
            delay: input % 4 === 0 ? 2 * PAUSE_MS : 0,
          };
          const job = await outcomeOf(queue().submit({ input, expected }, options));
          if (job.kind === 'ok') inputs.set(job.value.id, input);
          previous = job.kind === 'ok' ? [job.value.id] : [];
          await pause(PAUSE_MS);
        }
      },
      settle: async () => {
        // The judge reports those that did not end well.
        await Promise.allSettled(
          [...inputs.keys()].map((id) => queen.job(id).result({ timeout: '2m' })),
        );
        await untilConsumed(queen, QUEUE);
      },
      judge: async () => [await judge('jobs', queen)],
      judgeRestore: (url) => judge('jobs: restored', connect([url])),
    };
  };
  return { name: 'jobs', make };
}
