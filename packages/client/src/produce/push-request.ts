// Sends the calls that share one push request, in the cheapest form that is safe for it.

import { binaryPushBody } from '../binary/push-body.ts';
import type { EncodedItem } from '../binary/push-body.ts';
import type { Connection } from '../core/connection.ts';
import { withUnknownOutcome } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import type { Request } from '../http/http-client.ts';
import { mayBeCausedByForm } from '../http/optional-form.ts';
import { api } from '../http/paths.ts';
import { sendPersistently } from '../http/send-persistently.ts';
import { mintId } from '../platform/ids.ts';
import { sendDelayed } from './delay.ts';
import { encodeItem } from './items.ts';
import type { KeyPolicy } from './key-policy.ts';
import type { PushEntry } from './push-call.ts';
import type { PushResult } from './push-types.ts';

const PUSH_PATH = api`/push`;

/**
 * Resolves with the response body.
 * @param retryMs makes the request outlast the client's retries, with this pause.
 */
export async function sendPush(
  { connection, keys }: { readonly connection: Connection; readonly keys: KeyPolicy },
  entries: readonly PushEntry[],
  retryMs?: number,
): Promise<unknown> {
  const { http, settings, forms } = connection;
  const items: EncodedItem[] = [];
  for (const { encoded } of entries) for (const item of encoded) items.push(item);
  const { isConditional } = entries[0]!;
  const hasDelay = items.some(({ item }) => item.delay !== undefined);
  if (hasDelay && !isConditional) return sendDelayed(http, jsonBody(items), retryMs);
  const key = hasDelay || needsKey(keys, entries) ? mintId() : undefined;
  let wasInDoubt = false;
  const request: Request = {
    method: 'POST',
    path: PUSH_PATH,
    ...(key === undefined ? { repeat: 'safe' } : { repeat: 'keyed', key }),
    isExpected: Array.isArray,
    onUnknownOutcome: () => (wasInDoubt = true),
  };
  let results: unknown;
  // A key recognizes only the same bytes, so a request that has one cannot change its form between attempts.
  const isAuto = settings.binaryPush === 'auto' && settings.fetch === undefined;
  const optional =
    isAuto && key === undefined && forms.binaryPush.isUsable && binaryPushBody(connection, items);
  try {
    if (optional) {
      results = await http
        .send({ ...request, body: optional, isOptional: true })
        .catch((error: QueenError) => {
          if (mayBeCausedByForm(error)) forms.binaryPush.failed();
          else if (retryMs === undefined) throw error;
        });
      if (results !== undefined) forms.binaryPush.succeeded();
    }
    if (results === undefined) {
      const binary = settings.binaryPush === true ? binaryPushBody(connection, items) : undefined;
      const basic = { ...request, body: binary ?? jsonBody(items) };
      results = await (retryMs === undefined
        ? http.send(basic)
        : sendPersistently(http, basic, retryMs));
    }
  } catch (error) {
    throw wasInDoubt ? withUnknownOutcome(error as QueenError) : error;
  }
  if (wasInDoubt) claimOwnDuplicates(items, results as PushResult[]);
  return results;
}

function jsonBody(items: readonly EncodedItem[]): string {
  return `{"items":[${items.map(({ item, payload }) => encodeItem(item, payload)).join(',')}]}`;
}

function needsKey(keys: KeyPolicy, entries: readonly PushEntry[]): boolean {
  let isNeeded = false;
  let count = 0;
  for (const [i, entry] of entries.entries()) {
    const { queue } = entry.encoded[0]!.item;
    count += entry.count;
    if (entries[i + 1]?.encoded[0]!.item.queue === queue) continue;
    isNeeded = keys.needsKey(queue, count) || isNeeded;
    count = 0;
  }
  return isNeeded;
}

/** Nobody else knows a minted id, so its duplicate is what an earlier attempt of this call stored. */
function claimOwnDuplicates(items: readonly EncodedItem[], results: PushResult[]): void {
  for (const [i, { item }] of items.entries()) {
    const result = results[i];
    if (item.isIdMinted && result?.status === 'duplicate') result.status = 'queued';
  }
}
