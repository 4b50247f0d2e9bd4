// The quiet user holds less than a hundredth of each budget, and is not refused because its neighbour holds the rest.

import type { Invariant, QuietRequest } from './invariant.ts';

export class QuietAdmission implements Invariant {
  readonly name = 'a quiet user is not refused';

  quietAnswered({ command, outcome }: QuietRequest): string | undefined {
    const refusal =
      outcome?.kind === 'refused'
        ? outcome.message
        : outcome?.kind === 'jobs'
          ? outcome.refused[0]?.error
          : undefined;
    return refusal && `a command of the kind ${command.kind} is refused: ${refusal}`;
  }
}
