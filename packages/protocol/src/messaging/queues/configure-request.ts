// `POST /api/v1/configure` (wire contract §6): a patch of queue options. Rare, so the body is read into
// values.

import { utf8Size } from '@queen-ts/base';
import type { ConfigureCommand } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { Refused } from '../../commands/outcomes.ts';
import { nameBudgetError } from '../../input/names.ts';
import { refuse } from '../../input/refusal.ts';
import { readName } from '../../input/values.ts';
import type { Findings } from '../../input/warning.ts';
import { isJsonObject, readDocument } from '../../json/document.ts';
import { shown } from '../../json/shown.ts';
import { LABEL_BYTES_MAX } from '../../limits.ts';
import { misplacedOption, warnOfOptions } from './configure-warnings.ts';
import { readOption } from './option-value.ts';
import { QUEUE_OPTION_NAMES } from './queue-options.ts';
import type { QueueOptionName, QueueOptionsPatch } from './queue-options.ts';
import { BrokerError } from '../../errors.ts';
import { readRouteChange } from '../../features/routing/route-request.ts';

const FORM = 'send {"queue":"…","options":{…}}';

/** What parsing depends on besides the body. */
export interface ConfigureContext {
  /** Mints an id with `count` fresh ids from it on in the low word. */
  readonly mintIds: (count: number) => Id128;
  readonly tenant: string;
}

type Members = Readonly<Record<string, unknown>>;

/**
 * Reads a configuration. The options lie in `options`, or, when that is absent or null, at the top
 * level. Values are checked here, and those that the wire contract bounds are stored as bounded.
 */
export function parseConfigure(
  body: Uint8Array,
  context: ConfigureContext,
  findings?: Findings,
): ConfigureCommand | Refused {
  const document = readDocument(body);
  if (!document.ok) {
    return refuse('bad_body', `the body is not valid JSON: ${document.problem}; ${FORM}`);
  }
  const request = document.value;
  if (!isJsonObject(request)) return refuse('bad_body', `the body must be a JSON object: ${FORM}`);
  const queue = readName(member(request, 'queue')) ?? member(request, 'queue');
  if (queue === undefined) return refuse('bad_request', `"queue" is missing: ${FORM}`);
  if (typeof queue !== 'string' || !queue.isWellFormed()) {
    return refuse('bad_request', `"queue" must be a string of valid Unicode: ${FORM}`);
  }
  const tooLong = queueNameError(context, queue);
  if (tooLong !== undefined) return refuse('name_too_long', tooLong);
  const mode = member(request, 'mode') ?? 'merge';
  if (mode !== 'merge' && mode !== 'replace') {
    return refuse('bad_request', `"mode" must be "merge" or "replace", not ${shown(mode)}`);
  }
  const options = readOptions(request);
  if (!options.ok) return options.refusal;
  const misplaced = misplacedOption(request);
  if (misplaced !== undefined)
    return refuse('bad_request', `${misplaced} stands beside "options": move it into "options"`);
  const longTarget = queueNameError(context, options.patch.deadLetterNoticeQueue ?? '');
  if (longTarget !== undefined)
    return refuse('name_too_long', `deadLetterNoticeQueue: ${longTarget}`);
  const longLabel = tooLongLabel(options.patch);
  if (longLabel !== undefined) {
    const message = `"${longLabel}" may have ${LABEL_BYTES_MAX} bytes of UTF-8 and is longer`;
    return refuse('name_too_long', message);
  }
  const route = readRoute(request);
  if (route !== undefined && 'kind' in route) return route;
  if (findings !== undefined) warnOfOptions(request, findings);
  return {
    kind: 'configure',
    queue,
    mode,
    options: options.patch,
    queueId: context.mintIds(1),
    ...(route && { route }),
  };
}

/** These options may stand in `options` or beside it. */
function readRoute(request: Members): ConfigureCommand['route'] | Refused {
  const nested = member(request, 'options');
  try {
    return readRouteChange((name) =>
      member(isJsonObject(nested) && Object.hasOwn(nested, name) ? nested : request, name),
    );
  } catch (error) {
    if (error instanceof BrokerError) return refuse(error.code, error.message);
    throw error;
  }
}

function queueNameError({ tenant }: ConfigureContext, queue: string): string | undefined {
  return nameBudgetError({
    tenant: utf8Size(tenant),
    queue: utf8Size(queue),
    partition: 0,
    group: 0,
  });
}

type OptionsResult =
  | { readonly ok: true; readonly patch: QueueOptionsPatch }
  | { readonly ok: false; readonly refusal: Refused };

function readOptions(request: Members): OptionsResult {
  const nested = member(request, 'options') ?? undefined;
  if (nested !== undefined && !isJsonObject(nested)) {
    const message = `"options" must be an object, not ${shown(nested)}: ${FORM}`;
    return { ok: false, refusal: refuse('bad_request', message) };
  }
  const patch: Partial<Record<QueueOptionName, unknown>> = {};
  for (const name of QUEUE_OPTION_NAMES) {
    const raw = rawOption(request, nested, name);
    if (raw === undefined) continue;
    const option = readOption(name, raw);
    if (!option.ok) return { ok: false, refusal: refuse('bad_request', option.message) };
    patch[name] = option.value;
  }
  // readOption has given each name a value of its own type.
  return { ok: true, patch: patch as QueueOptionsPatch };
}

function tooLongLabel(patch: QueueOptionsPatch): 'namespace' | 'task' | undefined {
  const labels = ['namespace', 'task'] as const;
  return labels.find((label) => utf8Size(patch[label] ?? '') > LABEL_BYTES_MAX);
}

/** The value sent for an option. Labels at the top level count only as non-empty strings. */
function rawOption(request: Members, nested: Members | undefined, name: QueueOptionName): unknown {
  const inner = nested === undefined ? undefined : member(nested, name);
  if (inner !== undefined) return inner;
  const outer = member(request, name);
  if (name !== 'namespace' && name !== 'task') return nested === undefined ? outer : undefined;
  return typeof outer === 'string' && outer !== '' ? outer : undefined;
}

/** An own member, so that names of Object.prototype mean nothing. */
function member(object: Members, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}
