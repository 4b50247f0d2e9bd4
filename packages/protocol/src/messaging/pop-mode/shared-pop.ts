// Reads the pop parameters that apply only in pop mode. The receiving node does not know the group's mode, so it
// leaves refusing an invalid value to the planner.

import { encodeUtf8, hash128 } from '@queen-ts/base';
import type { HashKey, Id128 } from '@queen-ts/base';
import type { PopCommand, PopScope, SharedPop } from '../../commands/commands.ts';
import type { QueryReader } from '../../input/query.ts';
import { readInteger } from '../../input/values.ts';
import { INVISIBLE_MS_MIN, POP_DURATION_MS_MAX, WORKER_ID_BYTES_MAX } from './pop-mode.ts';

/** Keeps these hashes apart from each other and from those of transaction ids. */
const WORKER_DOMAIN = 'worker';
const ATTEMPT_DOMAIN = 'attempt';

/** Reads the parameters; nothing when there are none. */
export function readSharedPop(
  query: QueryReader,
  pop: {
    readonly scope: PopScope;
    readonly group: string;
    readonly hashKey: HashKey;
  },
): Pick<PopCommand, 'shared'> {
  const invisible = query.text('invisibleMs');
  const worker = query.text('workerId');
  const attempt = query.text('attemptId');
  if (invisible === undefined && worker === undefined && attempt === undefined) return {};
  const problem = invisibleProblem(invisible) ?? nameProblem('workerId', worker);
  const anyProblem = problem ?? nameProblem('attemptId', attempt);
  if (anyProblem !== undefined) return { shared: { problem: anyProblem } };
  const { hashKey, scope, group } = pop;
  const shared: SharedPop = {
    ...(invisible !== undefined && { invisibleMs: readInteger(invisible)! }),
    ...(worker !== undefined && { worker: workerHash(hashKey, worker), workerName: worker }),
    // The same `attemptId` with another group or route identifies a different pop.
    ...(attempt !== undefined && {
      attemptId: nonZero(hashOf(hashKey, [ATTEMPT_DOMAIN, group, JSON.stringify(scope), attempt])),
    }),
  };
  return { shared };
}

/** The number that stands for a worker's name; never 0. */
export function workerHash(hashKey: HashKey, workerId: string): number {
  const [word] = hashOf(hashKey, [WORKER_DOMAIN, workerId]);
  return word === 0 ? 1 : word;
}

function invisibleProblem(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const ms = readInteger(text) ?? Number.NaN;
  if (ms >= INVISIBLE_MS_MIN && ms <= POP_DURATION_MS_MAX) return undefined;
  return `invisibleMs must be a whole number from ${INVISIBLE_MS_MIN} to ${POP_DURATION_MS_MAX}`;
}

function nameProblem(name: string, text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const { length } = encodeUtf8(text);
  if (length > 0 && length <= WORKER_ID_BYTES_MAX) return undefined;
  return `${name} must have 1 to ${WORKER_ID_BYTES_MAX} bytes`;
}

function hashOf(hashKey: HashKey, parts: readonly string[]): Id128 {
  const text = encodeUtf8(parts.join('\n'));
  const words = new Uint32Array(4);
  hash128(hashKey, text, 0, text.length, words, 0);
  return [words[0]!, words[1]!, words[2]!, words[3]!];
}

function nonZero([a, b, c, d]: Id128): Id128 {
  return [a, b, c, (d | 1) >>> 0];
}
