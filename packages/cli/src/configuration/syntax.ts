// The syntax of a configuration file. YAML reads almost any slip as text, so this refuses what was plainly meant otherwise.

import { isScalar, visit } from 'yaml';
import type { Node, Scalar, YAMLError } from 'yaml';
import type { Reading } from './yaml-fields.ts';

/** White space and comments. */
const GAP = String.raw`(?:\s|//.*\n|/\*(?:[^*]|\*(?!/))*\*/)*`;

/** An object whose first key has quotes, or a list of them. */
const JSON_START = new RegExp(String.raw`^${GAP}(?:\[${GAP})?\{${GAP}"`);

/** The first characters of a file, in which {@link JSON_START} is looked for. */
const START_LENGTH = 10_000;

/** A comment does not begin within a word, such as a URL without quotes. */
const STRING_OR_COMMENT =
  /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*'|(?<![a-z]:)\/\/.*|(?<!\w)\/\*[^]*?(?:\*\/|$)/g;

/** Other languages' words for a value that JSON lacks. */
const NO_VALUE = /^(None|nil|undefined|NaN|-?Infinity)$/;

const COMMENT = 'a comment in YAML begins with #: replace the // or /*, or put the text in quotes';
const CURLY_QUOTES = 'there are typographic quotes: replace them with "';
const NO_BREAK_SPACE =
  'there is a no-break space (U+00A0): replace it with a space, or put the text in quotes';

/** Whether a file is meant as JSON, by its name or else by its start. */
export function isJsonFile(name: string, text: string): boolean {
  if (/\.ya?ml$/i.test(name)) return false;
  return /\.json[c5]?$/i.test(name)
    ? /^\s*[[{/]/.test(text)
    : JSON_START.test(text.slice(0, START_LENGTH));
}

/** Replaces the comments of JSON with spaces, so that every line keeps its number. */
export function withoutComments(json: string): string {
  return json.replace(STRING_OR_COMMENT, (it) =>
    it.startsWith('//') || (it.startsWith('/*') && it.endsWith('*/'))
      ? it.replaceAll(/./g, ' ')
      : it,
  );
}

/** The cause of a parser's error, from the text of its line. */
export function causeOf({ message, code }: YAMLError, line: string): string {
  const unquoted = line.replaceAll(/"[^"]*"|'[^']*'|\s#.*/g, '""');
  if (line.startsWith('```')) return 'this is a code fence of Markdown: remove it';
  if (/^\s*\/[/*]|\s\/\//.test(unquoted)) return COMMENT;
  if (unquoted.includes('\u00a0')) return NO_BREAK_SPACE;
  if (/[“”„‘’]/.test(unquoted)) return CURLY_QUOTES;
  const value = /^[\s-]*\w+: +([*@%`!&|>].*|[{[].*[}\]][^\s,}\]].*|[^"{[]*: .*)/.exec(
    unquoted,
  )?.[1];
  if (value === undefined || code === 'TAB_AS_INDENT' || code === 'DUPLICATE_KEY') return message;
  return `YAML does not read ${value.trim()} as text: put it in quotes`;
}

/** Throws for the first value that the parser has read as something else than its author meant. */
export function checkSyntax({ document, fail }: Reading, text: string, isJson: boolean): void {
  visit(document, {
    Scalar(role, node, path) {
      const isInFlow = path.some((it) => 'flow' in it && it.flow === true);
      const written = text.slice(node.range![0], node.range![1]);
      const key = role === 'value' ? (path.at(-1) as { key?: unknown }).key : undefined;
      // A payload in a YAML file is often JSON too.
      const isInJson =
        isInFlow &&
        (isJson || (isScalar(key) && key.type === 'QUOTE_DOUBLE' && NO_VALUE.test(written)));
      const problem =
        (node.type === 'PLAIN'
          ? slipOf(written, role === 'key' || role === null, isInFlow)
          : undefined) ?? (isInJson ? jsonProblemOf(node, written, role === 'key') : undefined);
      if (problem !== undefined) throw fail(node, problem);
    },
    Pair(_, { key, value }, path) {
      const map = path.at(-1) as Node & { flow?: boolean };
      if (!isJson || map.flow !== true) return;
      if (value === null) throw fail(key, `${String(key)} has no value: add a colon and one`);
      if (text[map.range![0]] !== '{') throw fail(key, 'a list has no keys: put the pair in { }');
    },
  });
}

/** For a text without quotes. */
function slipOf(written: string, beginsLine: boolean, isInFlow: boolean): string | undefined {
  if (/^-?\u00a0|:\u00a0|\u00a0$/.test(written)) return NO_BREAK_SPACE;
  if (/^[“„‘].*[”“’]$/s.test(written)) return CURLY_QUOTES;
  if (beginsLine && /^\/[/*]/.test(written)) return COMMENT;
  if (/^(true|false|null|-?[\d.]+)\s*\/[/*]\s/.test(written)) return COMMENT;
  return isInFlow && /(^|\s)\/(\/|\*\s)/.test(written) ? COMMENT : undefined;
}

/** Keys without quotes, single quotes, `True` and a last comma have one meaning, so they pass. */
function jsonProblemOf(node: Scalar, written: string, isKey: boolean): string | undefined {
  if (written === '') return 'a value is missing: write one, or null';
  if (node.type === 'PLAIN') {
    if (isKey ? /^[\w$.-]+$/.test(written) : typeof node.value !== 'string') return undefined;
    const start = written.split('\n')[0]!.slice(0, 40);
    const fix = /["\n]/.test(written)
      ? 'check the commas and quotes'
      : 'write null, or put text in double quotes';
    return `${start} is not JSON: ${fix}`;
  }
  const escapes = node.type === 'QUOTE_DOUBLE' ? /\\(["\\/bfnrt]|u[\da-fA-F]{4})/g : '';
  const isValid = !/[\n\\]/.test(written.replaceAll(escapes, ''));
  return isValid
    ? undefined
    : 'this text is not JSON: put it in double quotes, and write \\\\ for a backslash and \\n for a line break';
}
