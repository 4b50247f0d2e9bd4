// Reads what a worker reports about its job, in an ack item or in a request of its own.

import type { Refused } from '../../commands/outcomes.ts';
import { BrokerError } from '../../errors.ts';
import { scanBody } from '../../input/operation-list.ts';
import { refuse } from '../../input/refusal.ts';
import { FieldNames } from '../../input/sent-object.ts';
import { readBoolean } from '../../input/values.ts';
import { ignoredValue } from '../../input/warning.ts';
import { decodeText } from '../../json/bounds.ts';
import { OPEN_OBJECT } from '../../json/characters.ts';
import { MemberSpans } from '../../json/member-spans.ts';
import { JOB_LIMITS } from './convention.ts';
import type { JobReport } from './convention.ts';

/** The members of a report. */
export const REPORT_FIELD_NAMES = ['result', 'progress', 'resultFollows'] as const;

/** The warning for a report that concerns no job. */
export const REPORT_WITHOUT_JOB = ignoredValue(
  'result, progress and resultFollows are ignored: the message is not that of a job',
);

const BODY = new FieldNames([...REPORT_FIELD_NAMES, 'leaseId', 'receipt']);

/** Reads the members of {@link REPORT_FIELD_NAMES}, which `spans` has from number `first` on. */
export function readReport(
  bytes: Uint8Array,
  { starts, ends }: MemberSpans,
  first: number,
  id?: string,
): JobReport | Refused {
  for (let field = first + 1; field < first + REPORT_FIELD_NAMES.length; field += 1) {
    if (starts[field]! >= 0 && ends[field]! - starts[field]! > JOB_LIMITS.progressBytes) {
      return refuse(
        'payload_too_large',
        `a job's ${REPORT_FIELD_NAMES[field - first]} may have at most ${JOB_LIMITS.progressBytes} bytes as JSON: send a reference to the data`,
      );
    }
  }
  const progress = textAt(bytes, starts[first + 1]!, ends[first + 1]!);
  const follows = textAt(bytes, starts[first + 2]!, ends[first + 2]!);
  const [start, end] = [starts[first]!, ends[first]!];
  const result =
    start < 0
      ? undefined
      : end - start > JOB_LIMITS.resultBytes
        ? bytes.subarray(start, end)
        : decodeText(bytes, start, end);
  const resultFollows =
    follows !== undefined && follows !== 'false' && readBoolean(JSON.parse(follows) ?? false);
  if (resultFollows === undefined) return refuse('bad_body', 'resultFollows must be true or false');
  return { result, progress, resultFollows, id };
}

function textAt(bytes: Uint8Array, start: number, end: number): string | undefined {
  return start < 0 ? undefined : decodeText(bytes, start, end);
}

/** Reads a body with a report. `holder` is its receipt or lease id. Throws BrokerError. */
export function parseReport(body: Uint8Array): JobReport & { readonly holder: string | undefined } {
  const { scanner, start } = scanBody(body, (text) => new BrokerError('bad_body', text));
  if (body[start] !== OPEN_OBJECT) throw new BrokerError('bad_body', 'the body must be an object');
  const spans = new MemberSpans(BODY.set);
  spans.read(scanner, start);
  const report = readReport(body, spans, 0);
  if ('kind' in report) throw new BrokerError(report.code, report.message);
  const text = (name: 'receipt' | 'leaseId'): string | undefined =>
    spans.name(body, BODY.names.indexOf(name));
  return { ...report, holder: text('receipt') ?? text('leaseId') };
}
