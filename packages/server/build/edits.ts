// Text edits of the bundler's plugins.

/** Replaces the code at [start, end). */
export type Edit = readonly [start: number, end: number, text: string];

/** Applies edits that do not overlap. It keeps every line break, so the lines of a source map stay right. */
export function edited(code: string, edits: readonly Edit[]): string {
  let result = '';
  let at = 0;
  for (const [start, end, text] of edits.toSorted((a, b) => a[0] - b[0] || a[1] - b[1])) {
    result += code.slice(at, start) + text + code.slice(start, end).replaceAll(/[^\n]/g, '');
    at = end;
  }
  return result + code.slice(at);
}
