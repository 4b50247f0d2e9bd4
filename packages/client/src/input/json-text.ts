// A payload that is JSON text already.

/**
 * Pushes JSON exactly as it is written, for example with decimals that a JavaScript number cannot hold.
 * It may be a payload, the value of a key, or a part of either. The constructor throws a SyntaxError if the text is not JSON.
 *
 * @example
 * await queen.queue('orders').push({ data: new JsonText('{"total":0.10000000000000000001}') });
 */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    JSON.parse(text);
    this.text = text;
  }

  /** For `JSON.stringify` it is the parsed value, with JavaScript's precision. */
  toJSON(): unknown {
    return JSON.parse(this.text);
  }
}

/** An object as JSON, with one more member whose value is JSON text already. */
export function withMember(members: object, name: string, valueText: string): string {
  const head = JSON.stringify(members).slice(0, -1);
  return `${head}${head === '{' ? '' : ','}"${name}":${valueText}}`;
}
