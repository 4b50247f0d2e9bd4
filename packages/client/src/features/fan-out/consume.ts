// The worker of a fan-out's children, and the collector that runs for as long as it does.

import { RetryLaterError } from '../../consume/failure.ts';
import type { ConsumeOptions, Consumer, Handler, WorkerSettings } from '../../consume/handler.ts';
import type { Message } from '../../consume/message.ts';
import { Worker } from '../../consume/worker.ts';
import type { ClientParts } from '../../core/client-parts.ts';
import { invalidArgument, messageOf } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { CANCELLED } from '../jobs/attempt.ts';
import { Transaction } from '../transaction.ts';
import { collect } from './collect.ts';
import { childOf, FAN_OUT, isJobKey, reportQueueOf } from './convention.ts';
import type { Report } from './convention.ts';
import { unlessCancelled } from './job.ts';
import { watchForLostChildren } from './lost-children.ts';

const RETRY_MS = 1000;

/** The short lease bounds how long a killed process delays a final message. */
const COLLECTOR = {
  group: FAN_OUT,
  subscriptionMode: 'all',
  batch: 1000,
  leaseSeconds: 5,
} as const;

/** Starts both. An error that ends the collector ends the worker. */
export function consumeChildren(
  parts: ClientParts,
  settings: WorkerSettings & { readonly queue: string },
  handler: Handler<never>,
  options: ConsumeOptions,
): Consumer<unknown, never> {
  if (typeof handler !== 'function')
    throw invalidArgument('consumeChildren() needs a handler function');
  if (settings.autoAck === false || settings.conflation) {
    throw invalidArgument(
      'consumeChildren() acks every child: remove autoAck(false) and conflation()',
    );
  }
  const { connection, consumers } = parts;
  const queue = reportQueueOf(settings.queue);
  // An outage must not use up the retries of a child or a report.
  const retryLater = (cause: unknown): never => {
    const text = `the end of a child was not recorded: ${messageOf(cause)}`;
    connection.log('error', text, { queue });
    throw new RetryLaterError(RETRY_MS, text, { cause });
  };
  const handle: Handler<Message> = async (message, context) => {
    const child = childOf(message);
    const result = await (child !== undefined && isJobKey(child.key)
      ? unlessCancelled(parts, child.key, message, context, handler)
      : handler(message as never, context));
    if (child === undefined || result === CANCELLED) return result;
    context.signal.throwIfAborted();
    const { transactionId, originalTransactionId, consumerGroup } = message;
    const report: Report = {
      transactionId,
      originalTransactionId,
      consumerGroup,
      partition: message.partition,
    };
    // The reports of one fan-out share one of 16 partitions, so collectors rarely compete for its row.
    const partition = child.key.slice(-1);
    await new Transaction(parts)
      .ack(message)
      .queue(queue)
      .send(report, { partition })
      .commit()
      .catch(retryLater);
    return result;
  };
  const count: Handler<Message<Report>[]> = (reports) =>
    collect(
      parts,
      settings.queue,
      reports.map(({ data }) => data),
    ).catch(retryLater);
  const worker = new Worker(
    consumers,
    { subscriptionMode: 'all', ...settings, each: true },
    handle,
  );
  const consumer = consumers.run(worker, options);
  const collector = consumers.consume({ ...COLLECTOR, queue }, count, {});
  collector.catch((error: QueenError) => worker.stop(error));
  const watching = new AbortController();
  void watchForLostChildren(parts, settings.queue, watching.signal);
  void worker.ended.then(() => {
    watching.abort();
    return collector.close();
  });
  return consumer;
}
