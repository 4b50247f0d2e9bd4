// POST /api/v1/configure (wire contract §6).

import { readRoute } from '@queen-ts/engine';
import { DEFAULT_TENANT, Findings, parseConfigure, renderConfigure } from '@queen-ts/protocol';
import type { ConfigureContext } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings, warn } from '../../http/input/warn.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import type { Call } from '../contract/index.ts';
import { refusal, readState, submitCommand } from '../control.ts';
import { refuseUnconfirmedCleanup } from './cleanup-guard.ts';
import { warnOfConflict, warnOfMissingNamespace } from './conflicts.ts';
import { refuseEncryptionWithoutKey } from './missing-key.ts';

const EXPOSED = 'partition names are not encrypted, so partitionBy stores this field in plain text';

export async function configure({
  edge,
  exchange,
  write,
  body,
}: Call<unknown, unknown, Uint8Array>): Promise<Rendered<never>> {
  const context: ConfigureContext = {
    mintIds: (count) => edge.ids.mint(count),
    tenant: DEFAULT_TENANT,
  };
  const findings = new Findings();
  const command = parseConfigure(body, context, findings);
  reportFindings(exchange, findings, body);
  if (command.kind === 'refused') throw refusal(command);
  refuseEncryptionWithoutKey(edge, command);
  await refuseUnconfirmedCleanup(edge, command, body);
  const outcome = await submitCommand(edge, write, command);
  const { queue, options } = outcome;
  const mayConflict = (options.maxDeliveries ?? options.backoffMs) !== undefined;
  const unencrypted = outcome.endsEncryption && warnOfEncryptionOff(edge, exchange, queue);
  const conflict = mayConflict ? await warnOfConflict(edge, exchange, { queue }) : undefined;
  const mayLackLabel =
    queue.includes('.') && options.namespace === '' && command.options.namespace === undefined;
  const unlabelled = mayLackLabel ? await warnOfMissingNamespace(edge, exchange, queue) : undefined;
  const route = command.route && (await readState(edge, (view) => readRoute(view, queue)));
  const exposed =
    options.encryptionEnabled && command.route?.partitionBy?.startsWith('data')
      ? EXPOSED
      : undefined;
  return verbatim(
    renderConfigure(outcome, unencrypted ?? conflict ?? exposed ?? unlabelled, route),
  );
}

/** Returns the warning for the body. It has a log line of its own, because those of warnings are rate-limited. */
function warnOfEncryptionOff(edge: Edge, exchange: Exchange, queue: string): string {
  edge.log.warn({ queue, tenant: edge.access?.tenant }, 'a queue no longer encrypts new messages');
  const message =
    'this request turned encryption off for the queue: send encryptionEnabled: true to keep it on';
  warn(exchange, { kind: 'encryption_off', message });
  return message;
}
