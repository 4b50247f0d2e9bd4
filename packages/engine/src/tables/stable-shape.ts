// Keeps the hidden class of an object literal from being replaced while requests run (ADR 0089).

const SAMPLES: object[] = [];

/**
 * Makes V8 store every field of the literals with these keys, in this order, as a tagged value. Otherwise the first float
 * in an integer field deprecates their class, and compiled code may then migrate each new object in V8's runtime.
 */
export function keepShape<T>(sample: Record<keyof T, null>): void {
  SAMPLES.push(sample);
}
