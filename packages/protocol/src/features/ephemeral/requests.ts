// Bodies and queries of `/api/v1/ephemeral` (wire contract §15). Payloads stay where they are in
// the body: only where each one starts and ends is noted.

import { utf8Size } from '@queen-ts/base';
import type { Refused } from '../../commands/outcomes.ts';
import { isOddName } from '../../input/odd-names.ts';
import { QueryError, QueryReader } from '../../input/query.ts';
import { refuse } from '../../input/refusal.ts';
import { readInteger } from '../../input/values.ts';
import type { Findings } from '../../input/warning.ts';
import { OPEN_ARRAY, OPEN_OBJECT } from '../../json/characters.ts';
import { ABSENT, MemberSpans } from '../../json/member-spans.ts';
import { FAILED, JsonScanner } from '../../json/scanner.ts';
import { shown } from '../../json/shown.ts';
import { NameSet, stringAt } from '../../json/strings.ts';
import { DEFAULT_PARTITION, PUSH_ITEMS_MAX, QUEUE_MODE_GROUP } from '../../limits.ts';
import { hintsAtFailure } from '../../messaging/ack/ack-status.ts';

/** Most acks of one request, and most messages of one pop. */
const EPHEMERAL_BATCH_MAX = 10_000;

/** Longest wait of a pop in milliseconds. */
const EPHEMERAL_TIMEOUT_MS_MAX = 300_000;

/** Longest name of a queue, a partition or a group in bytes of UTF-8. */
const NAME_BYTES_MAX = 512;

// oxlint-disable-next-line no-control-regex -- these are what names must not have
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;

const PUSH_FORM = 'send {"queue":"…","messages":[{"payload":…}]}';
const ACK_FORM = 'send {"queue":"…","acks":[{"id":"…"}]}';

/** Messages for one partition. */
export interface EphemeralPush {
  readonly queue: string;
  readonly partition: string;
  /** The request body, lent until the messages are stored. */
  readonly body: Uint8Array;
  /** Start and end of each payload in it. */
  readonly spans: Uint32Array;
  /** Under `dropOldest`, the push is refused rather than drop a message that is younger. */
  readonly keepMs?: number;
}

/** What a pop asks for. */
export interface EphemeralPop {
  readonly queue: string;
  /** Undefined: any. */
  readonly partition: string | undefined;
  readonly group: string;
  /** The most messages to return, from 1 to 10,000. */
  readonly batch: number;
  /** Settled as soon as they are taken. */
  readonly commitOnDelivery: boolean;
}

/** A pop and how long it may wait. */
export interface EphemeralPopRequest {
  readonly kind: 'pop';
  readonly pop: EphemeralPop;
  readonly wait: boolean;
  readonly timeoutMs: number;
}

/** What a worker says of a message; the numbers are those of {@link EphemeralAck.statuses}. */
export const EPHEMERAL_ACK = { COMPLETED: 0, FAILED: 1, RETRY: 2 } as const;

/** Acks of messages that one group was given. */
export interface EphemeralAck {
  readonly queue: string;
  readonly group: string;
  /** The request body, lent until the acks get their response. */
  readonly body: Uint8Array;
  /** Start and end of each id in it, without its quotes. As it is spelled: escapes are not undone. */
  readonly spans: Uint32Array;
  readonly statuses: Uint8Array;
}

const STATUSES: ReadonlyMap<string, number> = new Map([
  ['completed', EPHEMERAL_ACK.COMPLETED],
  ['failed', EPHEMERAL_ACK.FAILED],
  ['retry', EPHEMERAL_ACK.RETRY],
]);

const PUSH = { QUEUE: 0, PARTITION: 1, MESSAGES: 2, KEEP_MS: 3 } as const;
const PUSH_NAMES = new NameSet(['queue', 'partition', 'messages', 'keepMs']);
const MESSAGE_NAMES = new NameSet(['payload']);
const ACK = { QUEUE: 0, GROUP: 1, ACKS: 2 } as const;
const ACK_NAMES = new NameSet(['queue', 'group', 'acks']);
const ITEM = { ID: 0, STATUS: 1, ERROR: 2 } as const;
const ITEM_NAMES = new NameSet(['id', 'status', 'error']);

/** Reads a push. Unknown members are ignored; of repeated ones the last counts. */
export function parseEphemeralPush(body: Uint8Array, findings?: Findings): EphemeralPush | Refused {
  const spans: number[] = [];
  const item = new MemberSpans(MESSAGE_NAMES);
  const read = readBody(body, {
    names: PUSH_NAMES,
    list: PUSH.MESSAGES,
    form: PUSH_FORM,
    findings,
    begin: () => {
      spans.length = 0;
    },
    element: (scanner, at) => {
      const end = item.read(scanner, at);
      const start = item.starts[0]!;
      if (end !== FAILED && start !== ABSENT) spans.push(start, item.ends[0]!);
      return end === FAILED || start !== ABSENT ? end : 'needs "payload" (any JSON value)';
    },
  });
  if ('kind' in read) return read;
  if (spans.length > PUSH_ITEMS_MAX * 2) {
    return bad(`one request may push at most ${PUSH_ITEMS_MAX} messages`);
  }
  const queue = read.name(PUSH.QUEUE, 'queue');
  if (typeof queue !== 'string') return queue ?? bad(`"queue" is missing: ${PUSH_FORM}`);
  const partition = read.name(PUSH.PARTITION, 'partition');
  if (typeof partition === 'object') return partition;
  const keepText = read.name(PUSH.KEEP_MS, 'keepMs');
  const keepMs = keepText === undefined ? 0 : (readInteger(keepText) ?? -1);
  if (keepMs < 0) return bad('"keepMs" must be a whole number of milliseconds, from 0 on');
  return {
    queue,
    partition: partition ?? DEFAULT_PARTITION,
    body,
    spans: Uint32Array.from(spans),
    ...(keepMs > 0 && { keepMs }),
  };
}

/** Reads acks. */
export function parseEphemeralAck(body: Uint8Array, findings?: Findings): EphemeralAck | Refused {
  const spans: number[] = [];
  const statuses: number[] = [];
  let hasDefaultStatus = false;
  const item = new MemberSpans(ITEM_NAMES);
  const read = readBody(body, {
    names: ACK_NAMES,
    list: ACK.ACKS,
    form: ACK_FORM,
    findings,
    begin: () => {
      spans.length = 0;
      statuses.length = 0;
    },
    element: (scanner, at) => {
      const end = item.read(scanner, at);
      if (end === FAILED) return end;
      if (!item.isString(body, ITEM.ID)) return 'needs "id" (as the pop gave it)';
      const hasError = !item.isNone(body, ITEM.ERROR) && !item.isEmptyString(body, ITEM.ERROR);
      if (
        item.isNone(body, ITEM.STATUS) &&
        (hasError || (scanner.needsReview && hintsAtFailure(scanner, at, ITEM_NAMES)))
      ) {
        return 'reports a failure, but not in "status" (completed, failed or retry)';
      }
      const status = statusOf(body, item);
      if (typeof status === 'string') return status;
      spans.push(item.starts[ITEM.ID]! + 1, item.ends[ITEM.ID]! - 1);
      statuses.push(status);
      hasDefaultStatus ||= item.isNone(body, ITEM.STATUS);
      return end;
    },
  });
  if ('kind' in read) return read;
  if (statuses.length > EPHEMERAL_BATCH_MAX) {
    return bad(`one request may have at most ${EPHEMERAL_BATCH_MAX} acks, not ${statuses.length}`);
  }
  if (read.hintsAtFailure() && hasDefaultStatus) {
    return bad(`the body reports a failure beside "acks": send "status" in each ack`);
  }
  const queue = read.name(ACK.QUEUE, 'queue');
  if (typeof queue !== 'string') return queue ?? bad(`"queue" is missing: ${ACK_FORM}`);
  const group = read.name(ACK.GROUP, 'group');
  if (typeof group === 'object') return group;
  return {
    queue,
    group: group ?? QUEUE_MODE_GROUP,
    body,
    spans: Uint32Array.from(spans),
    statuses: Uint8Array.from(statuses),
  };
}

/**
 * Reads a pop from its query.
 * @param get returns the decoded value of a parameter, or undefined when it is absent.
 */
export function parseEphemeralPop(
  get: (name: string) => string | undefined,
  defaultTimeoutMs: number,
): EphemeralPopRequest | Refused {
  const query = new QueryReader(get);
  try {
    const queue = query.text('queue') ?? '';
    if (queue === '') return bad('the query parameter queue is missing: …/pop?queue=NAME');
    const partition = query.text('partition') ?? '';
    const group = query.text('group') ?? '';
    const problem =
      nameProblem('queue', queue) ??
      nameProblem('partition', partition) ??
      nameProblem('group', group);
    if (problem !== undefined) return problem;
    const timeoutMs = query.unsigned('timeout') ?? defaultTimeoutMs;
    const isFinal = query.boolean('commitOnDelivery') === true || query.boolean('autoAck') === true;
    return {
      kind: 'pop',
      pop: {
        queue,
        partition: partition === '' ? undefined : partition,
        group: group === '' ? QUEUE_MODE_GROUP : group,
        batch: Math.min(Math.max(1, query.unsigned('batch') ?? 1), EPHEMERAL_BATCH_MAX),
        commitOnDelivery: isFinal,
      },
      wait: query.boolean('wait') === true,
      timeoutMs: Math.min(Math.max(1, timeoutMs), EPHEMERAL_TIMEOUT_MS_MAX),
    };
  } catch (error) {
    if (error instanceof QueryError) return bad(error.message);
    throw error;
  }
}

/** The refusal of a name that is too long or has control characters; undefined for a good one. */
export function nameProblem(field: string, name: string): Refused | undefined {
  if (!name.isWellFormed()) return bad(`"${field}" must be valid Unicode`);
  const size = utf8Size(name);
  if (size > NAME_BYTES_MAX) {
    return bad(`"${field}" must have at most ${NAME_BYTES_MAX} bytes, not ${size}`);
  }
  return CONTROL.test(name) ? bad(`"${field}" must not have control characters`) : undefined;
}

/** Which members a body has, and what to do with its list. */
interface BodyForm {
  readonly names: NameSet;
  /** Number of the member that is the list. */
  readonly list: number;
  readonly form: string;
  readonly findings: Findings | undefined;
  /** Called at the start of a list: of a repeated one the last counts. */
  readonly begin: () => void;
  /** Reads an element that is an object: returns its end, FAILED, or what is wrong with it. */
  readonly element: (scanner: JsonScanner, at: number) => number | string;
}

/** The members of a body beside its list. */
interface BodyNames {
  /** Whether an unknown member reports that processing failed. */
  readonly hintsAtFailure: () => boolean;
  /** A name; undefined when it is absent, null or empty. */
  readonly name: (member: number, field: string) => string | Refused | undefined;
}

function readBody(body: Uint8Array, form: BodyForm): BodyNames | Refused {
  const scanner = new JsonScanner();
  scanner.reset(body);
  const start = scanner.skipSpace(0);
  const members = new MemberSpans(form.names);
  let problem: string | undefined;
  let isListed = false;
  if (body[start] !== OPEN_OBJECT) {
    const end = scanner.skipValue(start);
    if (end < 0 || !scanner.expectEnd(end)) return malformed(scanner);
    return bad(`the body must be an object: ${form.form}`);
  }
  let at = scanner.firstMember(start);
  while (at >= 0) {
    const member = form.names.match(scanner);
    const isList = member === form.list;
    let end: number;
    if (isList && body[at] === OPEN_ARRAY) {
      isListed = true;
      form.begin();
      const list = readList(scanner, at, form);
      problem = list.problem;
      end = list.end;
    } else {
      end = scanner.skipValue(at);
      if (isList) isListed = false;
    }
    if (end < 0) return malformed(scanner);
    if (member >= 0) members.record(scanner, member, at, end);
    else scanner.needsReview = true;
    if (!isList && (scanner.hasEscape || isOddName(body, at + 1, Math.max(at + 1, end - 1))))
      scanner.needsReview = true;
    at = scanner.nextMember(end);
  }
  if (at === FAILED || !scanner.expectEnd(scanner.position)) return malformed(scanner);
  if (form.findings !== undefined) form.findings.needsReview = scanner.needsReview;
  if (!isListed) return bad(`the list is missing: ${form.form}`);
  if (problem !== undefined) return bad(`${problem}: ${form.form}`);
  return {
    hintsAtFailure: () => scanner.needsReview && hintsAtFailure(scanner, start, form.names),
    name: (member, field) => nameAt(body, members, { member, field }),
  };
}

function readList(
  scanner: JsonScanner,
  start: number,
  { element }: BodyForm,
): { readonly end: number; readonly problem: string | undefined } {
  let problem: string | undefined;
  let at = scanner.firstElement(start);
  for (let position = 0; at >= 0; position += 1) {
    let end: number | string = 'must be an object';
    if (problem === undefined && scanner.bytes[at] === OPEN_OBJECT) end = element(scanner, at);
    if (typeof end === 'string') {
      problem ??= `element ${position} of the list ${end}`;
      end = scanner.skipValue(at);
    }
    at = end === FAILED ? FAILED : scanner.nextElement(end);
  }
  return { end: at === FAILED ? FAILED : scanner.position, problem };
}

function nameAt(
  body: Uint8Array,
  members: MemberSpans,
  { member, field }: { readonly member: number; readonly field: string },
): string | Refused | undefined {
  if (members.isNone(body, member) || members.isEmptyString(body, member)) return undefined;
  const name = members.name(body, member);
  if (name === undefined) return bad(`"${field}" must be a string`);
  return nameProblem(field, name) ?? name;
}

/** The status of an ack, or what is wrong with it. */
function statusOf(body: Uint8Array, item: MemberSpans): number | string {
  if (item.isNone(body, ITEM.STATUS)) return EPHEMERAL_ACK.COMPLETED;
  const text = item.isString(body, ITEM.STATUS)
    ? stringAt(body, item.starts[ITEM.STATUS]!, item.ends[ITEM.STATUS]!)
    : 'not a string';
  return (
    STATUSES.get(text.toLowerCase()) ??
    `has a status that is not completed, failed or retry: ${shown(text)}`
  );
}

function malformed({ expected, failedAt }: JsonScanner): Refused {
  return bad(`the body is not valid JSON: expected ${expected} at byte ${failedAt}`);
}

function bad(message: string): Refused {
  return refuse('ephemeral_bad_request', message);
}
