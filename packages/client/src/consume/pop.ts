// Builds and sends one pop.

import { decodeFramedPop } from '../binary/framed-pop.ts';
import type { Connection } from '../core/connection.ts';
import { invalidArgument, messageOf } from '../errors.ts';
import { unexpectedResponse } from '../http/failures.ts';
import { api, queryString } from '../http/paths.ts';
import { isBuiltIn } from '../input/exact-json.ts';
import type { Query } from '../http/paths.ts';
import { mintId } from '../platform/ids.ts';
import { deliveredMessages } from './attempts.ts';
import type { Delivery } from './attempts.ts';
import type { Message } from './message.ts';
import { whereParameter } from '../queue/where.ts';
import type { Where } from '../queue/where.ts';

/** The broker ends a long poll after this time at the latest. */
const WAIT_MS_MAX = 600_000;

/** Time that a response may take after the broker has ended a long poll. */
const RESPONSE_MARGIN_MS = 5000;

/** The batch of a pop that names none. */
export const BROKER_BATCH = 200;

/** Defaults of a pop. `batch` and `partitions` apply only with `autopilot(false)`. */
export const POP_DEFAULTS = Object.freeze({
  batch: 1,
  partitions: 1,
  wait: true,
  timeoutMillis: 30_000,
});

/** What a builder has been told about pops. Undefined leaves the choice to the broker. */
export interface PopSettings {
  queue: string | undefined;
  namespace?: string | undefined;
  task?: string | undefined;
  partition?: string | undefined;
  group?: string | undefined;
  batch?: number | undefined;
  partitions?: number | undefined;
  autopilot?: boolean | undefined;
  wait?: boolean | undefined;
  timeoutMillis?: number | undefined;
  leaseSeconds?: number | undefined;
  invisibleMs?: number | undefined;
  workerId?: string | undefined;
  subscriptionMode?: 'new' | 'all' | undefined;
  subscriptionFrom?: string | undefined;
  conflation?: boolean | undefined;
  where?: Where | undefined;
  commitOnDelivery?: boolean | undefined;
}

/** What a pop delivered. */
export interface PopResult<T = unknown> {
  readonly messages: Message<T>[];
  /** The sizes that the broker chose, if it reports them. */
  readonly autopilot: { partitions: number; batch: number; waitMillis: number } | null;
}

type PopBody = Partial<PopResult> | undefined;

/**
 * Pops once. An empty pop has no messages; a failed one rejects.
 * @param isBusy the caller is a worker that gets enough messages to try the binary form.
 * @param lostId the attempt id of a pop whose response was lost, and which this one replaces.
 */
export async function pop(
  connection: Connection,
  settings: PopSettings,
  signal?: AbortSignal,
  {
    isBusy = false,
    lostId,
    onDelivery,
  }: {
    readonly isBusy?: boolean;
    readonly lostId?: string | undefined;
    readonly onDelivery?: (delivery: Delivery) => void;
  } = {},
): Promise<PopResult> {
  const { http } = connection;
  const { wait = POP_DEFAULTS.wait, timeoutMillis = POP_DEFAULTS.timeoutMillis } = settings;
  const timeout = http.longPolls.waitMs(Math.min(timeoutMillis, WAIT_MS_MAX));
  const frames = acceptsFrames(connection, isBusy);
  const { path, affinityKey } = popTarget(settings);
  const attemptId = settings.commitOnDelivery ? undefined : (lostId ?? mintId());
  let lostCount = lostId === undefined ? 0 : 1;
  const sent = await http.send<unknown>({
    method: 'GET',
    path: path + popQuery(settings, { timeout: wait ? timeout : undefined, frames, attemptId }),
    repeat: settings.commitOnDelivery ? 'keyed' : 'safe',
    affinityKey,
    signal,
    lostCount: () => (attemptId === undefined ? 0 : lostCount),
    onUnknownOutcome: () => (lostCount += 1),
    needsConnection: mayStartLate(settings),
    wantsBytes: frames,
    parseJson: connection.settings.parseJson,
    ...(wait && { longPollMs: timeout, timeoutMs: timeout + RESPONSE_MARGIN_MS }),
  });
  const body = decodeBody(connection, sent) as PopBody;
  if (body === undefined) return { messages: [], autopilot: null };
  if (!Array.isArray(body?.messages)) throw unexpectedResponse('that of a pop', body);
  onDelivery?.(body);
  return { messages: deliveredMessages(body), autopilot: body.autopilot ?? null };
}

/**
 * Whether the group may skip what is pushed between two empty pops. The broker stores no start for a partition or queue
 * that does not exist yet, so `new`, which may also be its default, counts from the pop that first finds one.
 */
function mayStartLate(settings: PopSettings): boolean {
  const { queue, partition, group, subscriptionMode, subscriptionFrom } = settings;
  if (group === undefined || (queue !== undefined && partition === undefined)) return false;
  return subscriptionFrom === undefined
    ? subscriptionMode !== 'all'
    : /now/i.test(subscriptionFrom);
}

/** The route of a pop, and what keeps its requests on one node. */
export function popTarget(settings: PopSettings): { path: string; affinityKey: string } {
  const path = popPath(settings);
  return { path, affinityKey: `${path}:${settings.group}` };
}

/** The query of a pop, with the parameters that depend on its route. */
export function popQuery(settings: PopSettings, { frames, attemptId, ...own }: Query): string {
  const isManual = settings.autopilot === false;
  const partitions = settings.partitions ?? (isManual ? POP_DEFAULTS.partitions : undefined);
  return queryString({
    ...(settings.queue === undefined && { namespace: settings.namespace, task: settings.task }),
    consumerGroup: settings.group,
    batch: settings.batch ?? (isManual ? POP_DEFAULTS.batch : undefined),
    partitions: settings.partition === undefined ? partitions : undefined,
    wait: settings.wait ?? POP_DEFAULTS.wait,
    ...own,
    leaseSeconds: settings.leaseSeconds,
    invisibleMs: settings.invisibleMs,
    subscriptionMode: settings.subscriptionMode,
    subscriptionFrom: settings.subscriptionFrom,
    conflation: settings.conflation,
    where: whereParameter(settings.where),
    commitOnDelivery: settings.commitOnDelivery || undefined,
    workerId: settings.workerId,
    frames: frames || undefined,
    attemptId,
  });
}

/** Whether to ask for the binary form. An application's own `fetch` and `parseJson` may expect JSON. */
export function acceptsFrames({ settings, forms }: Connection, isBusy: boolean): boolean {
  if (settings.framedPop !== 'auto') return settings.framedPop;
  const isPlain = settings.fetch === undefined && isBuiltIn(settings.parseJson);
  return isBusy && isPlain && forms.framedPop.isUsable;
}

/** The body of a response as an object. The broker may respond to a request for frames with JSON. */
export function decodeBody({ settings, forms }: Connection, sent: unknown): unknown {
  if (!ArrayBuffer.isView(sent)) return sent;
  const bytes = sent as Uint8Array;
  try {
    return decodeFramedPop(bytes, settings.parseJson);
  } catch (cause) {
    // A proxy that treats bodies as text damages each one, and its messages wait for their lease to end.
    forms.framedPop.giveUp();
    throw unexpectedResponse(`a framed pop (${messageOf(cause)})`, bytes);
  }
}

function popPath({ queue, partition, namespace, task }: PopSettings): string {
  if (queue !== undefined) {
    if (partition === undefined) return api`/pop/queue/${queue}`;
    return api`/pop/queue/${queue}/partition/${partition}`;
  }
  if (namespace === undefined && task === undefined) {
    throw invalidArgument('a pop needs a queue name, a namespace or a task');
  }
  if (partition !== undefined) throw invalidArgument('a pop of one partition needs a queue name');
  return api`/pop`;
}
