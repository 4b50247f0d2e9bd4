// Decides what the unknown and odd parts of one request mean: nothing, a warning, or a refusal.

import {
  BrokerError,
  ignoredValue,
  NAME_FIELDS,
  nameWarning,
  nearestName,
  quoted,
  readDocument,
  readName,
} from '@queen-ts/protocol';
import type { BodyReviewer, BodyShape, ErrorCode, SentField, Warning } from '@queen-ts/protocol';
import { filterNamed, holdsFilter } from './filters.ts';
import type { InputRules } from './rules.ts';

/** Most distinct findings that are looked into; it bounds the work for a body full of unknown names. */
const FINDINGS_MAX = 32;

const VALUE_BYTES_MAX = 1024;
const NULL_START = 0x6e;
const EMPTY_TEXT = /^(?:null|\[\s*\]|\{\s*\})?$/;

/** The names that one route knows. */
export interface RouteNames {
  readonly rules: Omit<InputRules, 'isDestructive'> & { readonly isDestructive: boolean };
  readonly parameters: readonly string[];
  /** Top-level fields of the body. */
  readonly fields: readonly string[];
  /** Its code for a body with too many items. */
  readonly tooManyCode: ErrorCode;
}

/** A field or parameter that its route does not know. */
interface Unknown {
  readonly name: string;
  readonly source: 'field' | 'query parameter';
  readonly place: string;
  /** The names that are known where it stands, and in the other part of the request. */
  readonly here: readonly string[];
  readonly elsewhere: readonly string[];
  /** Its value as text. */
  readonly text: () => string;
}

/** The review of one query or body. */
export class Review implements BodyReviewer {
  readonly unknownShape: BodyShape;
  readonly #route: RouteNames;
  readonly #pathNames: ReadonlyMap<string, string>;
  readonly #seen = new Set<string>();
  readonly #warnings: Warning[] = [];
  /** Unknown names that look like filters, with the name that was meant. Each of their values is checked. */
  readonly #filters = new Map<string, string>();
  #refusal: BrokerError | undefined;

  /** @param pathNames the values in the request's path, by the field that would name them. */
  constructor(route: RouteNames, pathNames: ReadonlyMap<string, string>) {
    // The hot routes get whole messages back, with their payloads in fields that they do not know.
    this.unknownShape = { isTyped: route.rules.reviewsBodyOnDemand !== true };
    this.#route = route;
    this.#pathNames = pathNames;
  }

  get tooManyCode(): ErrorCode {
    return this.#route.tooManyCode;
  }

  get ignoresUnknownFields(): boolean {
    const { unsupported, isDestructive } = this.#route.rules;
    if (unsupported !== undefined) return this.#refusal?.code === 'not_supported';
    return this.#refusal !== undefined || (this.#seen.size === FINDINGS_MAX && !isDestructive);
  }

  /** Returns the warnings, or throws the refusal. */
  conclude(): readonly Warning[] {
    if (this.#refusal !== undefined) throw this.#refusal;
    return this.#warnings;
  }

  /** Reviews the parameters of a query, in their order. */
  query(pairs: readonly (readonly [name: string, value: string])[]): void {
    const { parameters: here, fields: elsewhere } = this.#route;
    const first = new Map<string, string>();
    for (const [name, value] of pairs) {
      if (!here.includes(name)) {
        this.#unknown({
          name,
          source: 'query parameter',
          place: '',
          here,
          elsewhere,
          text: () => value,
        });
      } else if (!first.has(name)) {
        first.set(name, value);
        if (NAME_FIELDS.has(name)) this.name(name, value);
      } else if (first.get(name) !== value) {
        this.#repeated(name, `query parameter ${name}`, 'first');
      }
    }
  }

  unknownField(field: SentField): void {
    if (this.#addsNothing(field)) return;
    const { name, place, known, value } = field;
    const elsewhere = place === '' ? this.#route.parameters : [];
    this.#unknown({
      name,
      source: 'field',
      place,
      here: known,
      elsewhere,
      text: () => textOf(value),
    });
  }

  repeatedField(field: SentField): void {
    this.#repeated(field.name, `field ${field.name}${within(field.place)}`, 'last');
  }

  invalidPriority({ place }: SentField): void {
    if (this.#isNew('priority'))
      this.#warnings.push(
        ignoredValue(`priority${within(place)} is ignored: send a whole number from 0 to 9`),
      );
  }

  name(field: string, name: string): void {
    const warning = nameWarning(field, name);
    // What exists already must stay readable and removable, also in strict mode.
    if (warning?.kind === 'dot_name' && this.#route.rules.createsNames !== true) return;
    if (warning !== undefined && this.#isNew(`${warning.kind} ${field}`))
      this.#warnings.push(warning);
  }

  #repeated(name: string, what: string, counted: 'first' | 'last'): void {
    if (this.#route.rules.isDestructive) {
      const message = `nothing was changed because the ${what} is repeated: send it once`;
      this.#refusal ??= new BrokerError('bad_request', message);
    } else if (this.#isNew(`repeated ${name}`)) {
      this.#warnings.push(ignoredValue(`${what} is repeated: only the ${counted} counts`));
    }
  }

  /** A quick way out for the fields of a long list, which repeat what its first element showed. */
  #addsNothing(field: SentField): boolean {
    const { rules } = this.#route;
    const { name } = field;
    if (rules.unsupported?.includes(name) === true) return field.value[0] === NULL_START;
    if (this.#refusal !== undefined) return true;
    if (this.#seen.size === FINDINGS_MAX) return !rules.isDestructive;
    return this.#seen.has(`unknown ${name}`) && !this.#filters.has(name);
  }

  #unknown(sent: Unknown): void {
    const { rules } = this.#route;
    const { name, source } = sent;
    if (this.#refusal?.code === 'not_supported' || rules.tolerated?.includes(name) === true) return;
    if (rules.unsupported?.includes(name) === true) {
      if (EMPTY_TEXT.test(sent.text())) return;
      const message = `${described(sent)} is not supported by this broker: send the request without it`;
      this.#refusal = new BrokerError('not_supported', message);
      return;
    }
    if (this.#refusal !== undefined) return;
    if (this.#isNew(`unknown ${name}`)) {
      const advice = adviceFor(sent);
      if (rules.isDestructive) this.#noteFilter(sent);
      const message = `unknown ${described(sent)}${advice === undefined ? '' : `: ${advice}`}`;
      this.#warnings.push({
        kind: source === 'field' ? 'unknown_field' : 'unknown_parameter',
        message,
      });
    } else if (rules.isDestructive && this.#seen.size === FINDINGS_MAX) {
      this.#refusal = new BrokerError(
        'bad_request',
        `too many unknown ${source}s: nothing was changed`,
      );
    }
    this.#refuseFilter(sent);
  }

  #noteFilter({ name, here, elsewhere, text }: Unknown): void {
    const meant = nearestName(name, [...here, ...elsewhere]) ?? filterNamed(name);
    if (meant !== undefined || holdsFilter(text())) this.#filters.set(name, meant ?? name);
  }

  /** Refuses a name without which the request would reach more than its sender meant. */
  #refuseFilter(sent: Unknown): void {
    const meant = this.#filters.get(sent.name);
    if (meant === undefined) return;
    const text = sent.text();
    // A bare `?dryRun` asks for a dry run, and an empty list selects nothing.
    const isUnset =
      meant === 'dryRun'
        ? text === 'false' || text === 'null'
        : EMPTY_TEXT.test(text) && !text.startsWith('[');
    const isInPath =
      meant === 'name'
        ? [...this.#pathNames.values()].includes(text)
        : this.#pathNames.get(meant) === text;
    if (isUnset || isInPath) return;
    const why = adviceFor(sent) ?? 'this route has no such filter';
    const message = `nothing was changed because of the unknown ${described(sent)}: ${why}`;
    this.#refusal = new BrokerError('bad_request', message);
  }

  #isNew(finding: string): boolean {
    if (this.#seen.size === FINDINGS_MAX || this.#seen.has(finding)) return false;
    this.#seen.add(finding);
    return true;
  }
}

function adviceFor({ name, source, here, elsewhere }: Unknown): string | undefined {
  const meant = elsewhere.includes(name) ? name : nearestName(name, [...here, ...elsewhere]);
  if (meant === undefined) return undefined;
  if (here.includes(meant)) return `did you mean "${meant}"?`;
  const part = source === 'field' ? 'the query, not the body' : 'the JSON body, not the query';
  return `${meant} belongs in ${part}`;
}

function described({ source, name, place }: Unknown): string {
  return `${source} ${quoted(name)}${within(place)}`;
}

function within(place: string): string {
  return place === '' ? '' : ` in ${place}`;
}

/** A string as it is, any other value as its JSON text. Of a long value only the start matters. */
function textOf(json: Uint8Array): string {
  const document = readDocument(json.subarray(0, VALUE_BYTES_MAX));
  const name = document.ok ? readName(document.value) : undefined;
  return name ?? Buffer.from(json.subarray(0, VALUE_BYTES_MAX)).toString();
}
