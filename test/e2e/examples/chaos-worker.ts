// A worker of both examples, whose outside services tell the test's provider of each call. It prints its lost leases.

// @boundaries-ignore it runs the examples as a user's program does
import { Queen } from 'queen-ts';
// @boundaries-ignore it runs the examples as a user's program does
import type { StepContext } from 'queen-ts';
// @boundaries-ignore it runs the examples as a user's program does
import { mock } from '../../../examples/agent/mock.ts';
// @boundaries-ignore it runs the examples as a user's program does
import { chatTask } from '../../../examples/agent/tasks.ts';
// @boundaries-ignore it runs the examples as a user's program does
import { orderTasks } from '../../../examples/order/tasks.ts';

const queen = new Queen({ urls: process.env['QUEEN_URL']!.split(',') });

/** Gives the call's mark, which each service puts into its result. */
async function call(service: string, subject: string, step: StepContext): Promise<string> {
  const body = JSON.stringify({ service, subject, key: step.idempotencyKey, pid: process.pid });
  const response = await fetch(process.env['PROVIDER_URL']!, { method: 'POST', body });
  const mark = await response.text();
  if (!response.ok) throw new Error('the provider is busy');
  return mark;
}

const services = mock(10);
const worker = queen.work(
  [
    ...orderTasks({
      charge: ({ id }, step) => call('charge', id, step),
      ship: ({ id }, step) => call('ship', id, step),
      refund: ({ id }, step) => call('refund', id, step),
    }),
    chatTask(queen, {
      async *model(memory, step) {
        const mark = await call(
          'model',
          memory.findLast(({ role }) => role === 'user')!.text,
          step,
        );
        for await (const part of services.model(memory, step)) yield { ...part, mark };
      },
      search: (query, step) =>
        call('search', query, step).then((mark) => services.search(mark, step)),
    }),
  ],
  { concurrency: 20 },
);
const print = (line: object) => process.stdout.write(`${JSON.stringify(line)}\n`);
void worker.on('leaseLost', ({ jobId }) => print({ jobId, atMs: Date.now() }));
print({ isReady: true });
await worker;
