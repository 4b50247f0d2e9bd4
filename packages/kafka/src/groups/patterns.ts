// Finds the topics that a member's regular expression matches. RE2 takes linear time, and the port runs it in steps,
// so the planner sees only lists of names.

import type { EngineView, Read } from '@queen-ts/engine';
import { readTopics } from '@queen-ts/engine';
import type { KafkaGroupOutcome, KafkaPattern } from '@queen-ts/protocol';
import { createHash } from 'node:crypto';
import { RE2JS, RE2JSException } from 're2js';
import type { RequestContext } from '../port/route.ts';
import { coordinate, ERROR_TEXTS, readLatest, refusalOf } from './coordinator.ts';
import { admitTopics } from './request-size.ts';

/** The longest pattern, with its repetitions written out. It bounds the time to compile it and to match one name. */
const SIZE_MAX = 4096;

/** A Unicode class or range takes milliseconds to compile, so it counts as this many characters. Topic names are ASCII. */
const UNICODE_SIZE = 512;

/** Beyond this number, all checks are forgotten. */
const CHECKS_MAX = 100_000;

/** Why a pattern cannot be used, if so. */
export function patternProblem(text: string): string | undefined {
  if (text.length > SIZE_MAX || expandedSize(text) > SIZE_MAX) {
    return `a pattern may have ${SIZE_MAX} characters with its repetitions written out, and each Unicode class or character counts ${UNICODE_SIZE}: shorten it, or use * or +`;
  }
  try {
    RE2JS.compile(text);
    return undefined;
  } catch (error) {
    if (error instanceof RE2JSException) return `the pattern is not valid RE2: ${error.message}`;
    throw error;
  }
}

/** An upper bound: a count that may follow a group multiplies the whole pattern. */
function expandedSize(text: string): number {
  const unicodeCount = text.match(/\\[pP]|\\x\{|[^ -~]/g)?.length ?? 0;
  let [size, factor] = [text.length + unicodeCount * UNICODE_SIZE, 1];
  for (const [, groupEnd, least, most] of text.matchAll(/(\)|\\E)?\{(\d+)(?:,(\d*))?\}/g)) {
    const count = Math.max(1, Number(most || least));
    if (groupEnd === undefined) size += count;
    else factor *= count;
  }
  return size * factor;
}

/** As a read, it has a deadline, and shares the time of one turn with all other matches. */
function* matching(view: EngineView, text: string): Read<string[]> {
  const topics = yield* readTopics(view);
  const pattern = RE2JS.compile(text);
  const names = [];
  for (const { name } of topics) {
    // `pattern.matches` would cache megabytes of states for each request.
    if (pattern.matcher(name).matches()) names.push(name);
    yield;
  }
  return names.sort();
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest().toString('base64', 0, 12);
}

/** Remembers which stored matches are current, so that a heartbeat lists the topics only after they have changed. */
export class PatternChecks {
  readonly #passed = new Set<string>();
  /** The members of a group mostly ask for the same match at the same time. */
  readonly #running = new Map<string, Promise<string[]>>();

  /** The caller's topics whose whole name a valid pattern matches, at `topicsMark` or later. Rejects with BrokerError. */
  async match(
    context: RequestContext,
    group: string,
    text: string,
    topicsMark?: number,
  ): Promise<KafkaPattern> {
    if (text === '') return { text, topics: [], digest: digestOf([]) };
    const key = digestOf([context.access?.tenant, context.access?.grants, text, topicsMark]);
    const running =
      this.#running.get(key) ??
      readLatest(context, (view) => matching(view, text)).finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    const topics = await running;
    admitTopics(context, group, topics);
    return { text, topics, digest: digestOf(topics) };
  }

  /** Updates the topics of a member's pattern. True if they have changed. */
  async refresh(
    context: RequestContext,
    group: string,
    memberId: string,
    stored: NonNullable<KafkaGroupOutcome['pattern']>,
  ): Promise<boolean> {
    const key = digestOf([context.access?.tenant, context.access?.grants, stored]);
    if (this.#passed.has(key)) return false;
    const pattern = await this.match(context, group, stored.text, stored.topicsMark);
    if (pattern.digest !== stored.digest) {
      const { error } = await coordinate(context, group, { op: 'matches', memberId, pattern });
      if (error !== 'NONE')
        throw refusalOf(context, group, {
          code: error === 'POLICY_VIOLATION' ? 'quota_exceeded' : 'forbidden',
          message: ERROR_TEXTS[error]!,
        });
      return true;
    }
    if (this.#passed.size >= CHECKS_MAX) this.#passed.clear();
    this.#passed.add(key);
    return false;
  }
}
