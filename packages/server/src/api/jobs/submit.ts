// Submits jobs. Worker threads serve `POST /api/v1/jobs` themselves.

import { assert } from '@queen-ts/base';
import { DEFAULT_TENANT, Findings, JOBS_RIDER, parseJobs } from '@queen-ts/protocol';
import type { JobsCommand, TimersContext } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import { withBody } from '../../http/body/with-body.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { withProducer } from '../../security/auth/producer.ts';
import { refusal } from '../control.ts';
import { requestOptions } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import type { Handler } from '../route.ts';
import { timerSettings } from '../timers/request.ts';

export function submitHandler(edge: HotEdge): Handler {
  const admission = { budget: edge.pushBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = async (exchange: Exchange, body: Uint8Array): Promise<Response> => {
    const command = parseSubmit(edge, exchange, body, parseJobs);
    const results = await storeJobs(edge, { exchange, body }, command);
    return jsonBytes(Buffer.from(`{"jobs":${results}}`), 201);
  };
  return (exchange) => withBody(exchange, admission, handle);
}

/** Runs a parser of jobs, and reports what it has ignored. */
export function parseSubmit<T>(
  edge: HotEdge,
  exchange: Exchange,
  body: Uint8Array,
  parse: (body: Uint8Array, context: TimersContext, findings: Findings) => T,
): T {
  const context: TimersContext = {
    mintIds: (count) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    ...timerSettings(edge),
  };
  const findings = new Findings();
  findings.needsReview = true;
  try {
    return parse(body, withProducer(context, exchange), findings);
  } finally {
    reportFindings(exchange, findings, body);
  }
}

/** Resolves with the JSON array of the results. */
async function storeJobs(edge: HotEdge, write: Write, command: JobsCommand): Promise<string> {
  const options = requestOptions(edge, { ...write, timeoutMs: edge.config.statementTimeoutMs });
  const outcome = await edge.encryption.submit(command, options);
  if (outcome.kind === 'refused') throw refusal(outcome);
  assert(outcome.kind === 'jobs', () => `a submit came to ${outcome.kind}`);
  edge.counters.pushMessages += command.items.length;
  return `[${command.items.map((_, i) => `{${JOBS_RIDER.render(command, outcome, i)}}`).join()}]`;
}
