// The failure that the demo reports in one line, without a stack trace.

/** A bad option, a broker that cannot be reached, or a response that breaks the contract. */
export class DemoError extends Error {
  override readonly name = 'DemoError';
}
