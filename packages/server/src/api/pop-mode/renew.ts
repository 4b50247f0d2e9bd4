// Renewals of receipts: `POST /api/v1/receipt/renew`, and the extension of a lease whose id is one.

import { assert } from '@queen-ts/base';
import {
  parseExtend,
  RECEIPT,
  RECEIPT_CODE,
  receiptCodeName,
  renderExtendedReceipt,
  renderRenew,
} from '@queen-ts/protocol';
import type { ReceiptKey, RenewOutcome } from '@queen-ts/protocol';
import type { z } from 'zod';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { RECEIPTS_A_STEP } from '../../security/receipts/receipts.ts';
import { paced } from '../../system/paced.ts';
import type { Call } from '../contract/index.ts';
import { submitCommand } from '../control.ts';
import type { Write } from '../request-options.ts';
import type { RenewBody } from './schemas.ts';

const MS_PER_SECOND = 1000;

type BodyWrite = Write & { readonly body: Uint8Array };

/** A receipt to renew, with its new window in milliseconds. */
interface Wanted {
  readonly receipt: string;
  readonly windowMs: number;
}

/** What became of the wanted renewals. */
interface Renewed {
  readonly outcome: RenewOutcome | undefined;
  /** For each receipt: its code, and its position in the outcome if it reached the planner. */
  readonly results: readonly {
    readonly code: number;
    readonly item: number | undefined;
    readonly fields: readonly number[];
  }[];
}

/** Renews receipts and returns their replacements. */
export async function renew({
  edge,
  write,
  body: { items },
}: Call<unknown, unknown, z.infer<typeof RenewBody>>): Promise<Response> {
  const wanted = items.map(({ receipt, invisibleMs }) => ({ receipt, windowMs: invisibleMs }));
  const { outcome, results } = await submitRenewal(edge, write, { wanted, isExtension: false });
  const renewed = await paced(edge.clock, renewedItems(edge, wanted, { outcome, results }));
  return jsonBytes(renderRenew(renewed, outcome, edge.broker.calendar));
}

/** Each item with the receipt that takes the place of its own, if it was renewed. */
function* renewedItems(
  edge: Edge,
  wanted: readonly Wanted[],
  { outcome, results }: Renewed,
): Generator<undefined, Parameters<typeof renderRenew>[0]> {
  const [key] = edge.broker.receiptKeys;
  const renewed = [];
  for (const [position, { code, item, fields }] of results.entries()) {
    const sent = wanted[position]!.receipt;
    const isOk = code === RECEIPT_CODE.OK && item !== undefined && outcome !== undefined;
    const receipt = isOk ? renewedToken(edge, key, fields, outcome.generations[item]!) : undefined;
    renewed.push({ sent, item, code, receipt });
    if (renewed.length % RECEIPTS_A_STEP === 0) yield;
  }
  return renewed;
}

/** Extends a lease whose id is a receipt. The receipt stays valid. */
export async function extendReceipt(
  edge: Edge,
  write: BodyWrite,
  leaseId: string,
): Promise<Response> {
  const { seconds } = parseExtend(leaseId, write.body);
  const wanted = [{ receipt: leaseId, windowMs: seconds * MS_PER_SECOND }];
  const { outcome, results } = await submitRenewal(edge, write, { wanted, isExtension: true });
  return jsonBytes(renderExtendedReceipt(leaseId, results[0]!.code, outcome, edge.broker.calendar));
}

async function submitRenewal(
  edge: Edge,
  write: Write,
  { wanted, isExtension }: { readonly wanted: readonly Wanted[]; readonly isExtension: boolean },
): Promise<Renewed> {
  const tokens = wanted.map(({ receipt }) => receipt);
  const opened = await edge.receipts.open(tokens, deadlineIn(edge, edge.config.statementTimeoutMs));
  const genuine = opened.flatMap((receipt, position) =>
    'fields' in receipt ? [{ fields: receipt.fields, position }] : [],
  );
  const itemOf = new Map(genuine.map(({ position }, item) => [position, item]));
  let outcome: RenewOutcome | undefined;
  if (genuine.length > 0) {
    const receipts = new Float64Array(genuine.length * RECEIPT.WIDTH);
    for (const [item, { fields }] of genuine.entries()) receipts.set(fields, item * RECEIPT.WIDTH);
    const windowsMs = Float64Array.from(genuine, ({ position }) => wanted[position]!.windowMs);
    const itemCount = genuine.length;
    const command = { kind: 'renew', itemCount, receipts, windowsMs, isExtension } as const;
    outcome = await submitCommand(edge, write, command);
  }
  const results = opened.map((receipt, position) => {
    const item = itemOf.get(position);
    if (item === undefined || 'code' in receipt) {
      const code = 'code' in receipt ? receipt.code : RECEIPT_CODE.INVALID;
      return { code, item: undefined, fields: [] };
    }
    return { code: outcome!.codes[item]!, item, fields: receipt.fields };
  });
  const operation = isExtension ? 'extend' : 'renew';
  for (const { code } of results) {
    if (code !== RECEIPT_CODE.OK) edge.counters.countReceiptError(operation, receiptCodeName(code));
  }
  return { outcome, results };
}

function renewedToken(
  edge: Edge,
  key: ReceiptKey | undefined,
  fields: readonly number[],
  generation: number,
): string {
  assert(key !== undefined, 'a renewal without a key');
  return edge.receipts.sign(key, fields.with(RECEIPT.GENERATION, generation));
}
