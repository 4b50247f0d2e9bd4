// Writes and reads the histories of jobs.

import { assert } from '@queen-ts/base';
import { cutEpochOf, openEntry, readHistories } from '@queen-ts/engine';
import type { HistoryPage, JobView } from '@queen-ts/engine';
import {
  BrokerError,
  CLUSTER_VERSION_MIN,
  ERRORS,
  parseEvent,
  parseWrites,
  SkippedUndos,
  versionOfWrite,
} from '@queen-ts/protocol';
import type { ErrorCode, HistoryWrite, HistoryWritten, JobsCommand } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { principalOf } from '../../http/request/principal.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, refusal, submitCommand } from '../control.ts';
import { requestOptions } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { jsonOfParts, partOf } from './render.ts';
import type { JsonParts } from './render.ts';
import type { ChangedJob } from './schemas.ts';
import { parseSubmit } from './submit.ts';
import { openHolders } from './holders.ts';

interface ItemError {
  readonly code: string;
  readonly error: string;
  readonly retryable: boolean;
}

type Result = HistoryWritten | ItemError;

function itemError(code: string, error: string): ItemError {
  return { code, error, retryable: ERRORS[code as ErrorCode].retryable };
}

/** The refusal of one command for a full disk or an unfinished upgrade. The other items of its request need neither. */
function refusalOf(error: unknown): ItemError {
  if (error instanceof BrokerError && ['storage_full', 'cluster_version'].includes(error.code))
    return itemError(error.code, error.message);
  throw error;
}

/** Serves `POST /jobs/steps`. The writes without children share a command for each cluster version, and each other has its own. */
export async function writeHistories({
  edge,
  exchange,
  write: request,
  body,
}: Call<unknown, unknown, Uint8Array>): Promise<Response> {
  const items = parseSubmit(edge, exchange, body, parseWrites);
  const held = items.flatMap((it, position) => (it.holder === undefined ? [] : position));
  const holders = await openHolders(
    edge,
    held.map((position) => items[position]!.holder!),
  );
  const results: (Result | undefined)[] = items.map(() => undefined);
  const shared = new Map<number, HistoryWrite>();
  const newer = new Map<number, HistoryWrite>();
  const sending = held.flatMap((position, i) => {
    const { write, children } = items[position]!;
    const own = Object.assign(write, holders[i]);
    if (children === undefined)
      return (versionOfWrite(own) > CLUSTER_VERSION_MIN ? newer : shared).set(position, own) && [];
    const command = { ...children, calls: own };
    return storeCalls(edge, request, command, position).then((it) => (results[position] = it));
  });
  // After the writes, a follower would wait until it has applied them.
  const reading = readState(edge, function* (view) {
    if (view.spend(1)) yield;
    return cutEpochOf(view.state);
  });
  const [epoch] = await Promise.all([
    reading,
    ...sending,
    storeWrites(edge, request, shared, results),
    storeWrites(edge, { ...request, part: 'newer' }, newer, results).catch((error: unknown) => {
      for (const position of newer.keys()) results[position] = refusalOf(error);
    }),
  ]);
  const unread = items.flatMap(({ write, children, ignoresAbort }, position) => {
    const result = results[position];
    if (result !== undefined && 'code' in result) return [];
    const isKnown =
      result !== undefined &&
      result.status !== 'behind' &&
      children === undefined &&
      result.length === write.from + write.entries.length;
    return isKnown ? [] : { ...write, ignoresAbort, position };
  });
  const pages =
    unread.length === 0 ? [] : await readState(edge, (it) => readHistories(it, unread), 'leader');
  const read = new Map(unread.map(({ position }, i) => [position, pages[i]!]));
  const parts: JsonParts[number][] = ['{"jobs":['];
  results.forEach((result, position) => {
    const page = read.get(position);
    if (position > 0) parts.push(',');
    if (page === undefined)
      parts.push(JSON.stringify('code' in result! ? result : { ...result, epoch }));
    else if ('kind' in page) parts.push(JSON.stringify(itemError(page.code, page.message)));
    else {
      parts.push(`{"status":"${(result as HistoryWritten | undefined)?.status ?? 'read'}",`);
      addPage(parts, edge, page);
    }
  });
  parts.push(']}');
  return jsonOfParts(parts);
}

/** Puts the result of each write at its position. */
async function storeWrites(
  edge: Edge,
  request: Write & { readonly part?: string },
  writes: ReadonlyMap<number, HistoryWrite>,
  results: (Result | undefined)[],
): Promise<void> {
  if (writes.size === 0) return;
  const command = { kind: 'jobHistories', writes: [...writes.values()] } as const;
  const { clockMs, lengths, suspended, behind, refused } = await submitCommand(
    edge,
    request,
    command,
  );
  const own = lengths.map((length): Result => ({ status: 'stored', length, clockMs }));
  for (const i of suspended) own[i] = { status: 'suspended', length: lengths[i]!, clockMs };
  for (const i of behind) own[i] = { status: 'behind', length: lengths[i]!, clockMs };
  for (const { position, code, error } of refused) own[position] = itemError(code, error);
  [...writes.keys()].forEach((position, i) => (results[position] = own[i]));
}

async function storeCalls(
  edge: Edge,
  request: Write,
  command: JobsCommand,
  position: number,
): Promise<Result> {
  const timeoutMs = edge.config.statementTimeoutMs;
  const options = requestOptions(edge, { ...request, timeoutMs, part: String(position) });
  const outcome = await edge.encryption.submit(command, options).catch(refusalOf);
  if ('retryable' in outcome) return outcome;
  if (outcome.kind === 'refused') return itemError(outcome.code, outcome.message);
  assert(outcome.kind === 'jobs', () => `a call came to ${outcome.kind}`);
  if (outcome.written!.status !== 'behind') edge.counters.pushMessages += command.items.length;
  return outcome.written!;
}

/** Serves `GET /jobs/:id/history`. */
export async function showHistory({
  edge,
  params: { jobId: id },
  query: { from },
}: Call<{ jobId: string }, { from: number }>): Promise<Response> {
  const [page] = await readState(edge, (view) => readHistories(view, [{ id, from }]), 'leader');
  if ('kind' in page!) throw refusal(page);
  const parts = ['{'];
  addPage(parts, edge, page!);
  return jsonOfParts(parts);
}

/** The names of the steps whose undos a job has skipped. Undefined without any, or if the caller may not read its history. */
export async function skippedUndosOf(
  edge: Edge,
  { job: { id, state }, hasSkippedUndos }: JobView,
): Promise<string[] | undefined> {
  if (!hasSkippedUndos) return undefined;
  const undos = new SkippedUndos();
  for (let next = 0, length = 1; next < length;) {
    const wanted = [{ id, from: next }];
    const [page] = await readState(edge, (view) => readHistories(view, wanted), 'leader');
    if ('kind' in page!) return undefined;
    for (const { json } of page!.entries)
      undos.add(openEntry(id, next++, json, edge.encryption.opener));
    ({ length } = page!);
  }
  return undos.names(!['waiting', 'running', 'completed'].includes(state));
}

/** Serves `POST /jobs/:id/events`. */
export async function sendEvent({
  edge,
  exchange,
  write,
  params,
  body,
}: Call<{ jobId: string }, unknown, Uint8Array>): Promise<Shown<typeof ChangedJob>> {
  const command = parseEvent(body, params.jobId, principalOf(exchange).subject);
  return { state: (await submitCommand(edge, write, command)).state };
}

/** Adds the members of a page, and the end of its object. The broker's members of an entry come last, so they win. */
function addPage(
  parts: JsonParts[number][],
  { broker: { calendar }, encryption: { opener } }: Edge,
  { id, from, entries, length, clockMs, epoch }: HistoryPage,
): void {
  parts.push(`"length":${length},"clockMs":${clockMs},"epoch":${epoch},"entries":[`);
  entries.forEach(({ json, clockMs: ms, dueMs }, i) =>
    parts.push(
      i === 0 ? '' : ',',
      partOf(openEntry(id, from + i, json, opener).subarray(0, -1)),
      `,"at":"${calendar.formatUs(ms * 1000)}","clockMs":${ms}${dueMs ? `,"dueMs":${dueMs}` : ''}}`,
    ),
  );
  parts.push(']}');
}
