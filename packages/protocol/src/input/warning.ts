// Warnings about input that a request carried and the broker did not use, and how parsers hand them over.

/** The label of a warning in the metrics. Strict mode refuses all but the last three. */
export type WarningKind =
  | 'unknown_field'
  | 'unknown_parameter'
  | 'ignored_value'
  | 'dot_name'
  | 'name_spelling'
  | 'encryption_off'
  | 'option_conflict';

/** One finding. */
export interface Warning {
  readonly kind: WarningKind;
  /** One clause that names the cause and the fix. The client's text is in it only through {@link quoted}. */
  readonly message: string;
}

/** Most of a client's text that a warning shows, in UTF-16 units. */
const QUOTED_LENGTH_MAX = 40;

/** Most warnings that a parser hands over for one request. */
const FINDINGS_MAX = 16;

/** A warning about a known field or parameter whose value has no effect. */
export function ignoredValue(message: string): Warning {
  return { kind: 'ignored_value', message };
}

/** A client's text as a short JSON string of printable ASCII: safe in a header, a log and a terminal. */
export function quoted(text: string): string {
  const whole = asciiJson(text.slice(0, QUOTED_LENGTH_MAX + 1));
  if (whole.length - 2 <= QUOTED_LENGTH_MAX) return whole;
  // The end is shown too: that is where a stray space or line break is.
  const part = (from: number, to?: number): string => asciiJson(text.slice(from, to)).slice(1, -1);
  let length = QUOTED_LENGTH_MAX / 2;
  while (part(0, length).length + part(-length).length > QUOTED_LENGTH_MAX) length -= 1;
  return `"${part(0, length)}...${part(-length)}"`;
}

function asciiJson(text: string): string {
  return JSON.stringify(text).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** What a parser noticed beside its result. Reusable, so that a clean request allocates nothing. */
export class Findings {
  /** The body may have an unknown or repeated field, or an odd name: `reviewBody` tells which. */
  needsReview = false;
  /** Undefined while there is none. */
  warnings: Warning[] | undefined = undefined;

  warn(warning: Warning): void {
    this.warnings ??= [];
    if (this.warnings.length < FINDINGS_MAX) this.warnings.push(warning);
  }

  clear(): void {
    this.needsReview = false;
    this.warnings = undefined;
  }
}
