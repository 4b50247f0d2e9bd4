// The replicated part of ephemeral queues: their declarations.

/** Declared ephemeral queues. */
export class EphemeralDeclarations {
  /** Options as JSON text by name. */
  readonly queues = new Map<string, string>();
  /** Changes so far. */
  changes = 0;
}
