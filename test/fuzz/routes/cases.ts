// Cases: what is sent, byte by byte, made from a seed and a number alone.

import type { OpenApiDocument } from '@queen-ts/server';
import { Random } from '../random.ts';
import { bodyText, damaged } from './body-text.ts';
import type { Schema, Schemas } from './body-text.ts';
import { breakRequest } from './broken.ts';
import { targetText } from './target-text.ts';
import { headerLines } from './header-lines.ts';
import { limitBody, limitTarget } from './limits.ts';

/** What may come back. */
export type Expectation =
  /** As many answers as requests, each as its operation describes it. */
  | 'answers'
  /** Whole answers, or none, and then the end of the connection. */
  | 'anything';

/** One request of a case. */
export interface CaseRequest {
  readonly method: string;
  readonly target: string;
}

/** One case. */
export interface FuzzCase {
  readonly position: number;
  readonly requests: readonly CaseRequest[];
  /** What goes out, one character a byte. */
  readonly wire: string;
  /** Pieces in which it goes out, by their ends. */
  readonly cuts: readonly number[];
  /** What the client does once everything is out. */
  readonly afterwards: 'read' | 'end' | 'reset';
  readonly expects: Expectation;
}

/** A request whose bytes are not yet put together. */
export interface Draft extends CaseRequest {
  readonly headers: readonly string[];
  readonly body: string | undefined;
}

const METHODS = ['GET', 'POST', 'DELETE', 'PUT', 'PATCH', 'HEAD', 'OPTIONS', 'TRACE', 'QUERY'];
const PIPELINED_MAX = 6;

/** What makes, moves and settles messages: without it, most of the rest finds nothing. */
const HOT = /\/(push|transaction|ack|ack\/batch|pop|pop\/queue\/\{queue\}|configure)$/;
const HOT_PERCENT = 45;

/** The routes that take joined calls. */
const JOINED = /\/v1\/(transaction|kv|locks|traces|ephemeral\/(push|ack)|cycle|state\/get)$/;

interface Operation {
  readonly method: string;
  readonly path: string;
  readonly query: readonly { readonly name: string; readonly schema: Schema }[];
  readonly body: Schema | undefined;
}

/** Makes the cases of one seed. */
export class CaseMaker {
  readonly #seed: number;
  readonly #schemas: Schemas;
  readonly #operations: readonly Operation[];
  readonly #hot: readonly Operation[];
  readonly #joinable: readonly Operation[];

  constructor(seed: number, document: OpenApiDocument) {
    this.#seed = seed;
    this.#schemas = document.components.schemas;
    this.#operations = Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { parameters = [], requestBody }]) => ({
        method: method.toUpperCase(),
        path,
        query: parameters.filter((parameter) => parameter.in === 'query'),
        body: requestBody?.content['application/json']?.schema,
      })),
    );
    this.#hot = this.#operations.filter(({ path }) => HOT.test(path));
    this.#joinable = this.#operations.filter(({ path, body }) => body && JOINED.test(path));
  }

  /** The case at a position; the same every time. */
  at(position: number): FuzzCase {
    const random = new Random(this.#seed, position);
    return random.weighted<() => FuzzCase>([
      [74, () => this.#single(position, random)],
      [4, () => this.#single(position, random, this.#joined(random))],
      [8, () => this.#pipelined(position, random)],
      [12, () => this.#broken(position, random)],
      [2, () => this.#abandoned(position, random)],
    ])();
  }

  #single(position: number, random: Random, draft = this.#draft(random)): FuzzCase {
    const wire = wireText(draft, random);
    return {
      position,
      requests: [draft],
      wire,
      cuts: random.chance(3) ? cutsOf(wire, random) : [],
      afterwards: 'read',
      expects: 'answers',
    };
  }

  #pipelined(position: number, random: Random): FuzzCase {
    const count = random.between(2, PIPELINED_MAX);
    const requests = Array.from({ length: count }, () => this.#draft(random));
    const wire = requests.map((draft) => wireText(draft, random)).join('');
    return { position, requests, wire, cuts: [], afterwards: 'read', expects: 'answers' };
  }

  #broken(position: number, random: Random): FuzzCase {
    let draft = this.#draft(random);
    // Without its `wait=false`, which the damage may hit, a watch has no end.
    while (draft.target.includes('watch')) draft = this.#draft(random);
    const broken = breakRequest(draft, wireText(draft, random), random);
    // Breaking it may have changed what it asks for.
    const method = /^\s*([A-Z]+) /.exec(broken.wire)?.[1] ?? draft.method;
    return { position, requests: [{ method, target: draft.target }], ...broken };
  }

  /** A request whose client does not wait for the answer. */
  #abandoned(position: number, random: Random): FuzzCase {
    return { ...this.#single(position, random), afterwards: 'reset', expects: 'anything' };
  }

  #draft(random: Random): Draft {
    const operation = random.pick(random.chance(HOT_PERCENT) ? this.#hot : this.#operations);
    const method = random.chance(4) ? random.pick(METHODS) : operation.method;
    const target = targetText(operation.path, operation.query, random);
    const text = this.#body(operation, random);
    return {
      method,
      target: limitTarget(target),
      headers: headerLines(random),
      body: method === 'TRACE' ? undefined : text && limitBody(text),
    };
  }

  #joined(random: Random): Draft {
    const operation = random.pick(this.#joinable);
    const call = (): string => {
      const key = random.chance(10) ? random.bytes(8) : random.pick(['', 'k', 'k'.repeat(300)]);
      return `\u001E${key}\n${limitBody(this.#body(operation, random)!)}`;
    };
    const text = Array.from({ length: random.between(1, 8) }, call).join('');
    return {
      method: 'POST',
      target: operation.path,
      headers: ['Content-Type: application/x-queen-calls'],
      body: random.chance(15) ? damaged(text, random) : text,
    };
  }

  #body({ body }: Operation, random: Random): string | undefined {
    if (body === undefined && !random.chance(3)) return undefined;
    if (random.chance(2))
      return random.pick(['', 'null', '[]', '"x"', '{', '\u00ff', random.bytes(50)]);
    // What another route takes is nothing for this one.
    const schema = body === undefined || random.chance(2) ? this.#anyBody(random) : body;
    const text = bodyText(schema, this.#schemas, random);
    return random.chance(2) ? damaged(text, random) : text;
  }

  #anyBody(random: Random): Schema {
    const bodies = this.#operations.flatMap(({ body }) => (body === undefined ? [] : [body]));
    return random.pick(bodies);
  }
}

/** The bytes of a well-formed request: with a length or in chunks. */
function wireText({ method, target, headers, body }: Draft, random: Random): string {
  const lines = [`${method} ${target} HTTP/1.1`, 'Host: 127.0.0.1', ...headers];
  if (body === undefined) return `${lines.join('\r\n')}\r\n\r\n`;
  if (!random.chance(15)) {
    return `${[...lines, `Content-Length: ${body.length}`].join('\r\n')}\r\n\r\n${body}`;
  }
  const chunked = [...lines, 'Transfer-Encoding: chunked'].join('\r\n');
  return `${chunked}\r\n\r\n${chunks(body, random)}`;
}

function chunks(body: string, random: Random): string {
  let text = '';
  const sizeMax = Math.max(1, Math.ceil(body.length / random.between(1, 20)));
  for (let at = 0; at < body.length;) {
    const chunk = body.slice(at, at + random.between(1, sizeMax));
    const extension = random.chance(5) ? ';a=b' : '';
    text += `${chunk.length.toString(16)}${extension}\r\n${chunk}\r\n`;
    at += chunk.length;
  }
  return `${text}0\r\n${random.chance(5) ? 'X-Trailer: y\r\n' : ''}\r\n`;
}

/** Ends of pieces, at most a handful. */
function cutsOf(wire: string, random: Random): number[] {
  const cuts = Array.from({ length: random.between(1, 5) }, () => random.below(wire.length + 1));
  return cuts.toSorted((a, b) => a - b);
}
