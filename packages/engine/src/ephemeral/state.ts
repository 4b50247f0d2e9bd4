// The replicated part of ephemeral queues: their declarations.

/** Declared ephemeral queues. */
export class EphemeralDeclarations {
  /** Options as JSON text by `tenantKey`. */
  readonly queues = new Map<string, string>();
  /** Changes so far. */
  changes = 0;
  /** Keys of the newest changes, oldest first, so that a reader need not compare all queues. */
  readonly recentNames: string[] = [];
}
