// Puts the checks of docs/reference/input.md in front of a route's handler. All that they know about the
// route comes from its record.

import {
  BrokerError,
  KnownFields,
  NAME_FIELDS,
  refuseTooManyValues,
  reviewBody,
} from '@queen-ts/protocol';
import type { BodyShape, Warning } from '@queen-ts/protocol';
import type { Handler, RouteRecord } from '../route.ts';
import type { HotEdge } from '../../edge.ts';
import type { EdgeCounters } from '../../monitoring/edge-counters.ts';
import { takeBody } from '../control.ts';
import { createErrorHandler } from '../../http/response/error-response.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { decodeLeniently, queryPairs } from '../../http/request/query.ts';
import { rawQuery, rawSegment } from '../../http/request/target.ts';
import { shapeOf } from '../../http/input/body-shape.ts';
import { Review } from '../../http/input/review.ts';
import type { RouteNames } from '../../http/input/review.ts';
import { checksUnusedBody, isChecked, reviewsFirstFromBytes } from '../../http/input/rules.ts';
import { attachInput, warn, WARNING_HEADER, warningHeader } from '../../http/input/warn.ts';
import type { RouteInput } from '../../http/input/warn.ts';
import { WarningLog } from '../../http/input/warning-log.ts';
import { principalOf, setPrincipal } from '../../http/request/principal.ts';
import { narrowed } from '../../security/keys/policy.ts';
import { readScopeHeader } from '../../security/keys/scope-header.ts';

const FORM_BYTES_MAX = 4096;
const CONDITION_HEADERS = ['if-match', 'if-none-match', 'if-unmodified-since'];
const NO_FIELDS: BodyShape = { fields: new KnownFields(new Map(), false), isTyped: true };

/** Wraps the handler of `record`. */
export function checkedHandler(record: RouteRecord, edge: HotEdge, handler: Handler): Handler {
  if (!isChecked(record)) {
    if (record.role === 'public') return handler;
    return (exchange) => {
      applyScopeHeader(exchange, record);
      return handler(exchange);
    };
  }
  const checks = new RouteChecks(record, edge);
  const readsBody = checksUnusedBody(record);
  const checked: Handler = (exchange) => {
    checks.checkHead(exchange);
    if (!readsBody) return handler(exchange);
    return takeBody(edge, exchange, () => {}).then(() => handler(exchange));
  };
  return (exchange) =>
    exchange.env?.outgoing === undefined
      ? withoutSocket(edge, checked, exchange)
      : checked(exchange);
}

/** With a socket, `warn` sets the header on Node's response. Without one, it is added here. */
async function withoutSocket(
  edge: HotEdge,
  handler: Handler,
  exchange: Exchange,
): Promise<Response> {
  let response: Response;
  try {
    response = await handler(exchange);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    response = createErrorHandler(edge)(error, exchange);
  }
  const header = warningHeader(exchange);
  if (header !== undefined) response.headers.set(WARNING_HEADER, header);
  return response;
}

/** Narrows the caller by `x-queen-scope`, which closes every route that keys cannot use. */
function applyScopeHeader(exchange: Exchange, record: RouteRecord): void {
  const scope = requestHeader(exchange, 'x-queen-scope');
  if (scope === undefined || scope === '' || scope === 'null') return;
  setPrincipal(exchange, narrowed(principalOf(exchange), readScopeHeader(scope)));
  if (record.openTo !== 'clients') {
    throw new BrokerError('scope_denied', 'this route is closed to a request with x-queen-scope');
  }
}

/** No route evaluates the conditional headers of HTTP. */
function refuseConditions(exchange: Exchange): void {
  for (const name of CONDITION_HEADERS) {
    const value = requestHeader(exchange, name) ?? '';
    if (value === '' || (name === 'if-match' && value === '*')) continue;
    const message = `nothing was changed because the header ${name} is not supported: send the request without it, and the version of a key as "expect" in the body`;
    throw new BrokerError('not_supported', message);
  }
}

/** Refuses a body whose names cannot be reviewed, such as a list of ids or malformed JSON. */
function refuseUnnamedValues(body: Uint8Array, isJson: boolean): void {
  const text = Buffer.from(body.subarray(0, FORM_BYTES_MAX)).toString().trim();
  if (isJson ? /^(?:\{|null$|""$|\[\]$)/.test(text) : /^(?:[\w%.-]+=|$)/.test(text)) return;
  const message =
    'nothing was changed because this route takes no body, and cannot be limited by one';
  throw new BrokerError('bad_request', message);
}

class RouteChecks implements RouteInput {
  readonly counters: EdgeCounters;
  readonly log: WarningLog;
  readonly isStrict: boolean;
  readonly reviewsFirstFromBytes: number;
  readonly #record: RouteRecord;
  /** Positions of the path's parameters, by the field that would name them. */
  readonly #segments: readonly (readonly [field: string, position: number])[];
  #names: RouteNames | undefined;
  /** The last path and query without a finding: a worker sends the same ones again and again. */
  #cleanPath = '';
  #cleanQuery = '';

  constructor(record: RouteRecord, edge: HotEdge) {
    this.counters = edge.counters;
    this.log = new WarningLog(edge, record.id);
    this.isStrict = edge.config.isStrict === true;
    this.reviewsFirstFromBytes = reviewsFirstFromBytes(record.input);
    this.#record = record;
    this.#segments = record.path.split('/').flatMap((segment, i) => {
      const field = segment === ':group' ? 'consumerGroup' : segment.slice(1);
      return segment.startsWith(':') ? [[field, i - 1] as const] : [];
    });
  }

  /** Checks headers, path and query. Throws a refusal. */
  checkHead(exchange: Exchange): void {
    attachInput(exchange, this);
    applyScopeHeader(exchange, this.#record);
    if (this.#routeNames().rules.isDestructive) refuseConditions(exchange);
    const query = rawQuery(exchange);
    const { path } = exchange.req;
    if (query === this.#cleanQuery && path === this.#cleanPath) return;
    const pathNames = this.#pathNames(exchange);
    const review = new Review(this.#routeNames(), pathNames);
    for (const [field, name] of pathNames) if (NAME_FIELDS.has(field)) review.name(field, name);
    review.query(queryPairs(query));
    const warnings = review.conclude();
    for (const warning of warnings) warn(exchange, warning);
    if (warnings.length === 0) [this.#cleanPath, this.#cleanQuery] = [path, query];
  }

  reviewBody(exchange: Exchange, body: Uint8Array): readonly Warning[] {
    if (body.length === 0) return [];
    if (this.#record.input?.countsValuesFirst === true) refuseTooManyValues(body);
    const review = new Review(this.#routeNames(), this.#pathNames(exchange));
    const isJson = reviewBody(body, this.#shape(), review);
    if (checksUnusedBody(this.#record)) refuseUnnamedValues(body, isJson);
    if (isJson) return review.conclude();
    // A route with a body reports malformed JSON itself. On the others, `curl -d` may have sent a form.
    if (this.#record.body !== undefined) return [];
    const form = new Review(this.#routeNames(), this.#pathNames(exchange));
    const text = Buffer.from(body.subarray(0, FORM_BYTES_MAX)).toString();
    for (const [name, value] of queryPairs(text)) {
      form.unknownField({ name, place: '', known: [], value: Buffer.from(JSON.stringify(value)) });
    }
    return form.conclude();
  }

  #shape(): BodyShape {
    const { body } = this.#record;
    return body === undefined ? NO_FIELDS : shapeOf(body.schema);
  }

  #routeNames(): RouteNames {
    const { errors, input = {}, method, query = [] } = this.#record;
    this.#names ??= {
      rules: { ...input, isDestructive: input.isDestructive ?? method === 'DELETE' },
      parameters: query.map(({ name }) => name),
      fields: this.#shape().fields?.names ?? [],
      itemFields:
        this.#shape().fields?.shapes.flatMap((it) => it.element?.fields?.names ?? []) ?? [],
      tooManyCode: errors.includes('too_large') ? 'too_large' : 'bad_request',
    };
    return this.#names;
  }

  #pathNames(exchange: Exchange): ReadonlyMap<string, string> {
    return new Map(
      this.#segments.map(([field, at]) => [field, decodeLeniently(rawSegment(exchange, at))]),
    );
  }
}
