// Reads the record of a job as clients of release 0.4.0 write it into KV.

import { encodeUtf8 } from '@queen-ts/base';
import { decodeText } from '../../json/bounds.ts';
import { JsonScanner } from '../../json/scanner.ts';
import { stringAt } from '../../json/strings.ts';
import { KV_LIMITS } from '../kv/feature.ts';
import { JOB_STATES } from './convention.ts';
import type { JobState } from './convention.ts';
import type { JobItem } from './feature.ts';

/** `progress`, `result`, `error` and `extra` are JSON. `extra` is an object of the members that the broker does not know. */
export interface JobValue
  extends
    Pick<JobItem, 'queue' | 'partition' | 'group' | 'ttlSeconds' | 'keepSeconds'>,
    Readonly<
      Record<'progress' | 'result' | 'error' | 'extra' | 'submittedAt', string | undefined>
    > {
  readonly state: JobState;
}

const isName = (it: unknown): it is string =>
  typeof it === 'string' && it !== '' && it.isWellFormed();
const isSeconds = (it: unknown): it is number =>
  Number.isInteger(it) && (it as number) >= 1 && (it as number) <= KV_LIMITS.ttlSeconds;

/** Undefined for valid JSON that is no record. */
export function parseJobValue(json: string): JobValue | undefined {
  if (!json.startsWith('{')) return undefined;
  const { state, queue, partition, group, ttlSeconds, keepSeconds, submittedAt, error, ...rest } =
    JSON.parse(json) as Record<string, unknown>;
  const known = JOB_STATES.find((it) => it === state);
  if (
    known === undefined ||
    !isName(queue) ||
    !isName(partition) ||
    !isSeconds(ttlSeconds) ||
    !isSeconds(keepSeconds)
  )
    return undefined;
  const bytes = encodeUtf8(json);
  const scanner = new JsonScanner();
  scanner.reset(bytes);
  const members = new Map<string, string>();
  for (let at = scanner.firstMember(0); at >= 0;) {
    const name = stringAt(bytes, scanner.nameStart - 1, scanner.nameEnd + 1);
    const end = scanner.skipValue(at);
    if (Object.hasOwn(rest, name)) members.set(name, decodeText(bytes, at, end));
    at = scanner.nextMember(end);
  }
  const others = [...members]
    .filter(([name]) => name !== 'progress' && name !== 'result')
    .map(([name, text]) => `${JSON.stringify(name)}:${text}`);
  return {
    state: known,
    queue,
    partition,
    ttlSeconds,
    keepSeconds,
    group: isName(group) ? group : undefined,
    submittedAt: isName(submittedAt) ? submittedAt : undefined,
    progress: members.get('progress'),
    result: members.get('result'),
    error: typeof error === 'string' ? JSON.stringify(error) : undefined,
    extra: others.length === 0 ? undefined : `{${others.join()}}`,
  };
}
