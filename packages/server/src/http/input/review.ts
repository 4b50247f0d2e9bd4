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
  /** Fields of the elements of the body's lists. */
  readonly itemFields: readonly string[];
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
  /** Unknown names that resemble a known name or a filter, with the name that was meant. Each of their values is checked. */
  readonly #meant = new Map<string, string>();
  /** Near misses, by the names of the open object that should have the meant one. If it has, they are only warnings. */
  readonly #undecided = new Map<readonly string[], Unknown[]>();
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
    this.endOfObject(here, (name) => first.has(name));
  }

  endOfObject(known: readonly string[], has: (name: string) => boolean): void {
    const echoed = has('partitionId') ? this.#route.rules.echoed : undefined;
    for (const sent of this.#undecided.get(known) ?? [])
      if (!has(this.#meant.get(sent.name)!) && !echoed?.includes(sent.name))
        this.#refuseUnlessIdle(sent);
    this.#undecided.delete(known);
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
    const message = `nothing was changed because of the priority${within(place)}: send a whole number from 0 to 9`;
    this.#refusal ??= new BrokerError('bad_request', message);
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
    if (rules.unsupported?.includes(name) === true || isLostDelay(name, field.known))
      return field.value[0] === NULL_START;
    if (this.#refusal !== undefined) return true;
    if (this.#seen.size === FINDINGS_MAX) return !rules.isDestructive;
    return this.#seen.has(`unknown ${name}`) && !this.#meant.has(name);
  }

  #unknown(sent: Unknown): void {
    const { rules } = this.#route;
    const { name, source } = sent;
    if (this.#refusal?.code === 'not_supported' || rules.tolerated?.includes(name) === true) return;
    if (rules.unsupported?.includes(name) === true || isLostDelay(name, sent.here)) {
      if (EMPTY_TEXT.test(sent.text())) return;
      const message = `${described(sent)} is not supported by this broker: send the request without it`;
      this.#refusal = new BrokerError('not_supported', message);
      return;
    }
    if (this.#refusal !== undefined) return;
    if (this.#isNew(`unknown ${name}`)) {
      const advice = this.#adviceFor(sent);
      this.#noteMeaning(sent);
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
    const meant = this.#meant.get(name);
    if (meant === undefined) return;
    if (rules.isDestructive) return this.#refuseUnlessIdle(sent);
    // The parser of an ack fails only the item that reports a failure under such a name.
    if (meant === 'status' && source === 'field') return;
    const home = sent.place === '' || sent.here.includes(meant) ? sent.here : this.#route.fields;
    if (home.includes(meant)) this.#undecided.getOrInsert(home, []).push(sent);
    else this.#refuseUnlessIdle(sent);
  }

  #noteMeaning(sent: Unknown): void {
    const { name, here, elsewhere, text } = sent;
    let meant = this.#otherLevel(sent) ? name : nearestName(name, [...here, ...elsewhere]);
    if (this.#route.rules.isDestructive)
      meant ??= filterNamed(name) ?? (holdsFilter(text()) ? name : undefined);
    if (meant !== undefined) this.#meant.set(name, meant);
  }

  /** Where a field belongs that the body has one level up or down. An ack may repeat a whole popped message. */
  #otherLevel({ name, source, place }: Unknown): string | undefined {
    const { rules, fields, itemFields } = this.#route;
    if (source !== 'field') return undefined;
    if (place === '') return itemFields.includes(name) ? 'in each item of the list' : undefined;
    return rules.createsNames && fields.includes(name) ? 'at the top of the body' : undefined;
  }

  #adviceFor(sent: Unknown): string | undefined {
    const level = this.#otherLevel(sent);
    return level === undefined ? adviceFor(sent) : `${sent.name} belongs ${level}`;
  }

  /** Refuses a name without which the request would do something else than its sender meant. */
  #refuseUnlessIdle(sent: Unknown): void {
    if (this.#refusal !== undefined) return;
    const meant = this.#meant.get(sent.name)!;
    const text = sent.text();
    // A bare `?dryRun` asks for a dry run, and an empty list selects nothing.
    const isUnset =
      meant === 'dryRun'
        ? text === 'false' || text === 'null'
        : EMPTY_TEXT.test(text) && !text.startsWith('[');
    const isInPath =
      meant === 'name'
        ? [...this.#pathNames.values()].includes(text)
        : this.#pathNames.get(meant) === text || this.#pathNames.get(sent.name) === text;
    // An empty filter may come from an unset variable.
    const isLost = this.#route.rules.isDestructive && sent.source !== 'field' && text === '';
    if ((isUnset && !isLost) || isInPath) return;
    const why = this.#adviceFor(sent) ?? 'this route has no such filter';
    const message = `nothing was changed because of the unknown ${described(sent)}: ${why}`;
    this.#refusal = new BrokerError('bad_request', message);
  }

  #isNew(finding: string): boolean {
    if (this.#seen.size === FINDINGS_MAX || this.#seen.has(finding)) return false;
    this.#seen.add(finding);
    return true;
  }
}

/** Whether it is a delay of a push, on a message that takes none in this form and would be sent too early. */
function isLostDelay(name: string, known: readonly string[]): boolean {
  if (name !== 'deliverAt' && name !== 'delayMs') return false;
  // The parser of timers refuses it, with a code of its own.
  return known.includes('payload') && !known.includes('timerKey');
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
