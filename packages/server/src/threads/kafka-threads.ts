// The core thread's handle on the Kafka threads (kafka-worker.ts). A task goes to the thread with the least work. A thread
// holds no state, so one that dies only fails its tasks, and the next task that needs it starts another.

import type {
  DecodeResult,
  DecodeTask,
  Rendered,
  RenderTask,
  TaskRunner,
} from '@queen-ts/kafka/tasks';
import { BrokerError } from '@queen-ts/protocol';
import { MessageChannel } from 'node:worker_threads';
import type { Worker } from 'node:worker_threads';
import type { Logger } from 'pino';
import { Channel } from './channel.ts';
import type { Call, KafkaThreadData, Reply } from './kafka-messages.ts';
import { startThread } from './start-thread.ts';

/**
 * A thread with this load gets no further task. That bounds the copies of batches and the decoded results on their way,
 * which no budget counts. A task has the load 1, and a large one to decode has more.
 */
const LOAD_MAX = 8;
const BYTES_PER_LOAD = 1024 * 1024;

interface Task {
  readonly load: number;
  send(thread: Thread, id: number): void;
  resolve(result: unknown): void;
  reject(error: Error): void;
}

interface Thread {
  readonly worker: Worker;
  readonly channel: Channel<Call<DecodeTask>, Reply>;
  readonly tasks: Map<number, Task>;
  load: number;
}

/** The Kafka threads of one node. */
export class KafkaThreads implements TaskRunner {
  readonly #settings: KafkaThreadData;
  readonly #log: Pick<Logger, 'error'>;
  /** Undefined in place of a dead one. */
  readonly #threads: (Thread | undefined)[];
  /** At most one for each connection. */
  readonly #waiting: Task[] = [];
  #lastId = 0;
  #isClosed = false;

  /** Starts `count` threads, at least 1. */
  constructor(count: number, settings: KafkaThreadData, log: Pick<Logger, 'error'>) {
    this.#settings = settings;
    this.#log = log;
    this.#threads = Array.from({ length: count }, (_, slot) => this.#start(slot));
  }

  decode(task: DecodeTask): Promise<DecodeResult[]> {
    const bytes = task.inputs.reduce((sum, { batch }) => sum + batch.length, 0);
    const load = 1 + Math.floor(bytes / BYTES_PER_LOAD);
    return this.#run(load, ({ channel }, id) => channel.send({ id, task }));
  }

  render(task: RenderTask): Promise<Rendered> {
    const buffers = [task.bytes.buffer, task.runs.buffer];
    return this.#run(1, ({ worker }, id) => worker.postMessage({ id, task }, buffers));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#threads.flatMap((thread) => thread?.worker.terminate() ?? []));
  }

  #run<Result>(load: number, send: Task['send']): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ load, send, resolve, reject });
      this.#dispatch();
    });
  }

  #dispatch(): void {
    if (this.#isClosed) return fail(this.#waiting.splice(0));
    while (this.#waiting.length > 0) {
      const loads = this.#threads.map((thread) => thread?.load ?? 0);
      const slot = loads.indexOf(Math.min(...loads));
      if (loads[slot]! >= LOAD_MAX) return;
      const task = this.#waiting.shift()!;
      try {
        const thread = (this.#threads[slot] ??= this.#start(slot));
        task.send(thread, ++this.#lastId);
        thread.tasks.set(this.#lastId, task);
        thread.load += task.load;
      } catch (error) {
        task.reject(error as Error);
      }
    }
  }

  #start(slot: number): Thread {
    const { port1, port2: decodePort } = new MessageChannel();
    const worker = startThread('kafka', this.#settings);
    worker.postMessage(decodePort, [decodePort]);
    const receive = (reply: Reply): void => this.#settle(thread, reply);
    const channel: Thread['channel'] = new Channel(port1, { receive, defer: (flush) => flush() });
    const thread: Thread = { worker, channel, tasks: new Map(), load: 0 };
    let err: unknown;
    worker.on('message', receive);
    worker.on('error', (error) => (err = error));
    worker.once('exit', () => {
      if (!this.#isClosed) this.#log.error({ err }, 'a Kafka thread died: it will be replaced');
      port1.close();
      this.#threads[slot] = undefined;
      fail(thread.tasks.values());
      this.#dispatch();
    });
    return thread;
  }

  #settle(thread: Thread, reply: Reply): void {
    const task = thread.tasks.get(reply.id)!;
    thread.tasks.delete(reply.id);
    thread.load -= task.load;
    if ('error' in reply) task.reject(reply.error);
    else task.resolve(reply.result);
    this.#dispatch();
  }
}

function fail(tasks: Iterable<Task>): void {
  for (const task of tasks)
    task.reject(new BrokerError('shutting_down', 'a Kafka thread of this node has ended'));
}
