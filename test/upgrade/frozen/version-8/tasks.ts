// The tasks of the recorded flows. The release's SDK runs their first steps, and the current one runs the rest.
// A step's result names the build that ran it. The release's worker imports this file, so it imports only types.

import type * as Sdk from '@queen-ts/client';

/** What a flow does between its first and its last step. */
export type Middle = 'sleep' | 'event' | 'children' | 'run' | 'retry' | 'fail' | 'nothing';

/** The input of a flow. Its name is also its partition in an ordered task. */
export interface Flow {
  readonly name: string;
  readonly middle: Middle;
}

/** Who runs the tasks. */
interface Runner {
  readonly build: 'old' | 'new';
  /** Called with `flow step` whenever the function of a step runs. */
  readonly onStep?: (step: string) => void;
}

/** The event that flows wait for. */
export const APPROVAL = 'approval';

/** Results are padded to this length, so that a history is too large for its job's row. */
const PADDED_LENGTH = 600;

/** The task of the queue, and that of its children. The task is ordered if the queue's name has `sealed`. */
export function defineTasks(sdk: typeof Sdk, queue: string, { build, onStep }: Runner) {
  const approval = sdk.event<string>(APPROVAL);
  const isOld = build === 'old';

  const child = sdk.task(`${queue}-child`, {
    async run({ name, middle }: Flow, { step }) {
      if (middle === 'sleep') await step.sleep('nap', '1h');
      return step.run('work', () => {
        onStep?.(`${name} work`);
        return `${name}:${build}`;
      });
    },
  });

  const flow = sdk.task(queue, {
    ...(queue.includes('sealed') && { partition: ({ name }: Flow) => name }),
    backoff: '1h',
    deadline: '30d',
    async run({ name, middle }: Flow, { step, progress }) {
      const run = async (title: string, work?: () => unknown): Promise<string> => {
        const result = await step.run(title, async () => {
          onStep?.(`${name} ${title}`);
          if (isOld) await work?.();
          return `${title}:${build}`.padEnd(title === 'first' ? PADDED_LENGTH : 0);
        });
        return result.trim();
      };
      const middles: Record<Middle, () => Promise<unknown>> = {
        nothing: async () => 'nothing',
        sleep: () => step.sleep('nap', '1h').then(() => 'slept'),
        event: () => step.waitForEvent('wait', approval, { timeout: '20d' }),
        // If a history ends with the end of a child, its job wakes a minute later, and the recorded responses change.
        children: async () => [
          await step.call('quick', child, { name: `${name}-quick`, middle: 'nothing' }),
          await step.call('slow', child, { name: `${name}-slow`, middle: 'sleep' }),
        ],
        run: () => run('middle', () => new Promise(() => void progress('hanging'))),
        retry: () => run('middle', () => Promise.reject(new Error('no paper'))),
        fail: () => run('middle', () => Promise.reject(new sdk.NonRetryableError('no ink'))),
      };
      const first = await run('first');
      const between = await middles[middle]().catch(async (error: unknown) => {
        if ((error as { code?: string }).code === 'job_cancelled') await run('undo');
        throw error;
      });
      return [first, between, await run('last')].flat().join(' ');
    },
  });
  return { flow, child, approval };
}
