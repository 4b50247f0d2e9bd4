// JSON that keeps the digits of numbers which a JavaScript number would round, such as 64-bit ids.

const MAY_ROUND = /[\d.]{16}|\d[eE][+-]?\d{3}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Such a number passes through `JSON` as a string with this prefix, which no input can know. */
const MARK = `number-${crypto.randomUUID()}:`;
const MARKED = new RegExp(`"${MARK}([^"]+)"`, 'g');

/** A number as it was written. */
export class ExactNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  toJSON(): string {
    return MARK + this.text;
  }
}

/** Like `JSON.parse`, with an {@link ExactNumber} for each number that would change. */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (!MAY_ROUND.test(text)) return value;
  const marked = text.replace(STRING_OR_NUMBER, (token) => {
    const isSafe = token[0] === '"' || !MAY_ROUND.test(token) || String(Number(token)) === token;
    return isSafe ? token : `"${MARK}${token}"`;
  });
  if (marked.length === text.length) return value;
  return JSON.parse(marked, (_key, it: unknown) =>
    typeof it === 'string' && it.startsWith(MARK) ? new ExactNumber(it.slice(MARK.length)) : it,
  );
}

/** Like `JSON.stringify`, for values of {@link parseJson}. */
export function stringifyJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, undefined, indent).replace(MARKED, '$1');
}

/** Whether a value is a JSON object. */
export function isObject(value: unknown): value is Record<string, unknown> {
  const isComposite = typeof value === 'object' && value !== null;
  return isComposite && !Array.isArray(value) && !(value instanceof ExactNumber);
}
