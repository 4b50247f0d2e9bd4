// Finds the options of a configuration that have no effect, or stand in the wrong place.

import { readInteger } from '../../input/values.ts';
import { ignoredValue } from '../../input/warning.ts';
import type { Findings } from '../../input/warning.ts';
import { CONFIGURED_QUEUE_DEFAULTS, QUEUE_OPTION_NAMES } from './queue-options.ts';

type Members = Readonly<Record<string, unknown>>;

const DEFAULTS: Members = { ...CONFIGURED_QUEUE_DEFAULTS };

const LABELS: readonly string[] = ['namespace', 'task'];

/** Options without effect, and what to do instead. */
const WITHOUT_EFFECT: Readonly<Record<string, string>> = {
  retryDelay: 'use backoffMs to wait between retries',
  ttl: 'use maxWaitTimeSeconds or retentionSeconds to remove old messages',
  priority: 'queues have no priorities',
  maxSize: 'durable queues have no size limit',
  maxQueueSize: 'durable queues have no size limit',
};

/** Adds the warnings about a body that `parseConfigure` has accepted. */
export function warnOfOptions(request: Members, findings: Findings): void {
  const options = (request['options'] ?? request) as Members;
  for (const [name, advice] of Object.entries(WITHOUT_EFFECT)) {
    const value = readInteger(options[name]) ?? 0;
    // Clients send zeros for what their user left out, and responses are sent back with their defaults.
    if (value === 0 || value === DEFAULTS[name]) continue;
    findings.warn(ignoredValue(`option ${name} has no effect: ${advice}`));
  }
  for (const name of LABELS) {
    if (typeof (options[name] ?? request[name] ?? '') === 'string') continue;
    findings.warn(ignoredValue(`${name} is ignored: it must be a string`));
  }
}

/** The first option that stands beside `options` and not in it. Labels may stand in either place. */
export function misplacedOption(request: Members): string | undefined {
  const nested = (request['options'] ?? undefined) as Members | undefined;
  if (nested === undefined) return undefined;
  return QUEUE_OPTION_NAMES.find(
    (name) => !LABELS.includes(name) && request[name] != null && !Object.hasOwn(nested, name),
  );
}
