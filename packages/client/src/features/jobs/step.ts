// The end of a step of a pipeline: reads the arguments of `waitFor()`, and encodes the request.

import { NonRetryableError } from '../../consume/failure.ts';
import type { Connection } from '../../core/connection.ts';
import { invalidArgument, messageOf } from '../../errors.ts';
import { knownKeys, nonEmpty } from '../../input/arguments.ts';
import { encodePayload } from '../../produce/items.ts';
import { JOBS_MAX } from './status.ts';
import type { JobState } from './status.ts';
import { encodeJob } from './encode.ts';
import type { SubmitOptions } from './encode.ts';

/** A job for `waitFor()`. Without a `priority`, it has that of its parent. */
export interface Child extends SubmitOptions {
  readonly queue: string;
  readonly payload: unknown;
  /** The group that runs it. Default: the first that finishes it. */
  readonly group?: string | undefined;
}

/** Options of `waitFor()`. */
export interface WaitForOptions {
  /** Any JSON value of at most 56 KiB. The next step gets it as `state`. */
  readonly state?: unknown;
  /** With `'continue'`, the next step also runs if children fail, and gets their `errors`. Default: `'fail'`. */
  readonly onFailure?: 'fail' | 'continue' | undefined;
}

/** How a child has ended that did not complete. */
export interface ChildError {
  readonly id: string;
  readonly state: JobState;
  readonly error?: string | undefined;
  readonly errorStack?: string | undefined;
}

/** What `waitFor()` returns, and the handler must return. */
export class StepEnd {
  /** The members of the request, each with a comma in front. */
  readonly members: string;

  /** Throws NonRetryableError, because another attempt would pass the same arguments. */
  constructor(connection: Connection, children: readonly Child[], options: WaitForOptions = {}) {
    try {
      this.members = encodeStep(connection, children, options);
    } catch (cause) {
      throw new NonRetryableError(`waitFor(): ${messageOf(cause)}`, { cause });
    }
  }
}

function encodeStep(
  { telemetry }: Connection,
  children: readonly Child[],
  options: WaitForOptions,
): string {
  if (!Array.isArray(children) || children.length > JOBS_MAX)
    throw invalidArgument(
      `pass a list of at most ${JOBS_MAX} children, and the rest in later steps`,
    );
  knownKeys('waitFor()', options, ['state', 'onFailure']);
  const { state, onFailure = 'fail' } = options;
  if (onFailure !== 'fail' && onFailure !== 'continue')
    throw invalidArgument("onFailure must be 'fail' or 'continue'");
  const traceContext = telemetry?.activeHeaders();
  const texts = children.map((child: Child | null, i) => {
    if (typeof child !== 'object' || child === null || !('payload' in child))
      throw invalidArgument(`child ${i} must be an object with a queue and a payload`);
    const { queue, group, payload, ...rest } = child;
    const destination = {
      queue: nonEmpty(`the queue of child ${i}`, queue),
      partition: undefined,
      group,
    };
    return encodeJob(destination, encodePayload(payload), rest, traceContext);
  });
  const carried = state === undefined ? '' : `,"state":${encodePayload(state)}`;
  return `,"onFailure":"${onFailure}"${carried},"children":[${texts.join(',')}]`;
}
