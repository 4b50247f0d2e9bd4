// What a batch handler returns for jobs: one result for each message.

import { NonRetryableError } from '../../consume/failure.ts';
import { Context } from '../../consume/handler-context.ts';
import type { Span } from '../../consume/message-acks.ts';
import type { Message } from '../../consume/message.ts';
import { Attempt } from './attempt.ts';
import type { AttemptHost } from './attempt.ts';

/** It fails the whole batch: another call, also with a single message, would repeat the work and return the same. */
export class UnmatchedResults extends NonRetryableError {}

/** A message of a batch, with the members that its automatic ack must carry. */
export interface ResultSpan extends Span {
  readonly jobMembers?: string | undefined;
}

/** Whether a message is a job of the group that got it. A batch has only jobs or none. */
export function isJob({ jobId }: Message): boolean {
  return jobId !== undefined;
}

/** Prepares or stores the result of each job, and resolves with what to ack. */
export async function takeResults(
  host: AttemptHost,
  spans: readonly Span[],
  results: unknown,
): Promise<readonly ResultSpan[]> {
  const singles = spans.flatMap(({ claim, from, to }) =>
    Array.from({ length: to - from }, (_, i) => ({ claim, from: from + i, to: from + i + 1 })),
  );
  for (const { claim } of spans) await claim.settling;
  // A handler that acks gives each ack its result.
  const isOpen = ({ claim, to }: Span): boolean => !claim.isReleased && claim.completedCount < to;
  if (!singles.some(isOpen)) return spans;
  if (!Array.isArray(results) || results.length !== singles.length) {
    const given = Array.isArray(results) ? `a list of ${results.length}` : 'no list';
    throw new UnmatchedResults(
      `the handler returned ${given} for a batch of ${singles.length}: return one result for each message or nothing, or use each()`,
    );
  }
  const acks: ResultSpan[] = [];
  for (const [i, span] of singles.entries()) {
    const attempt = new Attempt(host, span.claim.messages[span.from]!.jobId!, span, new Context());
    if (isOpen(span)) await attempt.complete(results[i]);
    acks.push({ ...span, jobMembers: attempt.jobMembers });
  }
  return acks;
}
