// POST /api/v1/configure (wire contract §6).

import { assert } from '@queen-ts/base';
import { DEFAULT_TENANT, Findings, parseConfigure, renderConfigure } from '@queen-ts/protocol';
import type { ConfigureContext } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings, warn } from '../../http/input/warn.ts';
import { requestOptions } from '../request-options.ts';
import { withBody } from '../../http/body/with-body.ts';
import type { Handler } from '../route.ts';
import { refuseUnconfirmedCleanup } from './cleanup-guard.ts';
import { warnOfConflict, warnOfMissingNamespace } from './conflicts.ts';
import { refuseEncryptionWithoutKey } from './missing-key.ts';
import { readRoute } from '@queen-ts/engine';
import { readState } from '../control.ts';

const EXPOSED = 'partition names are not encrypted, so partitionBy stores this field in plain text';

export function configureHandler(edge: Edge): Handler {
  const context: ConfigureContext = {
    mintIds: (count) => edge.ids.mint(count),
    tenant: DEFAULT_TENANT,
  };
  const admission = { budget: edge.controlBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = (exchange: Exchange, body: Uint8Array): Promise<Response> =>
    configure(edge, context, exchange, body);
  return (exchange) => withBody(exchange, admission, handle);
}

async function configure(
  edge: Edge,
  context: ConfigureContext,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const findings = new Findings();
  const command = parseConfigure(body, context, findings);
  reportFindings(exchange, findings, body);
  if (command.kind === 'refused') return refusalResponse(command, edge.counters);
  refuseEncryptionWithoutKey(edge, command);
  await refuseUnconfirmedCleanup(edge, command, body);
  const outcome = await edge.broker.submit(
    command,
    requestOptions(edge, { exchange, body, timeoutMs: edge.config.statementTimeoutMs }),
  );
  if (outcome.kind === 'refused') return refusalResponse(outcome, edge.counters);
  assert(outcome.kind === 'configure', () => `a configuration came to ${outcome.kind}`);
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
  return jsonBytes(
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
