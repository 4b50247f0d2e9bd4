import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KafkaThreads } from './kafka-threads.ts';

const TASK = { hashKey: Uint32Array.of(1, 2, 3, 4), inputs: [] };

test('a thread that dies fails its own tasks, and its replacement takes those that waited', async () => {
  const log = { error: vi.fn() };
  const started = once(process, 'worker');
  const threads = new KafkaThreads(1, { encryption: {}, growthBytes: 2 ** 30 }, log);
  onTestFinished(() => threads.close());
  const outcome = () => threads.decode(TASK).catch(({ code }) => code);
  const [worker] = await started;
  void worker.terminate();
  const outcomes = await Promise.all(Array.from({ length: 10 }, outcome));
  expect(outcomes).toEqual([...Array(8).fill('shutting_down'), [], []]);

  // An exception costs only its task.
  await expect(threads.decode({ ...TASK, inputs: [{ batch: '' }] })).rejects.toThrow('DataView');
  expect(await outcome()).toEqual([]);
  await threads.close();
  expect(await outcome()).toBe('shutting_down');
  expect(log.error).toHaveBeenCalledOnce();
});
