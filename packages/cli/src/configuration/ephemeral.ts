// The declaration of an ephemeral queue in a configuration file.

import type { EphemeralOptions, Queen } from '@queen-ts/client';
import { BODY_SCHEMAS } from './body-schemas.ts';
import { changesOf, checkValues } from './changes.ts';
import type { Plan } from './changes.ts';
import { fieldsOf } from './schema-fields.ts';
import { mapping, text } from './yaml-fields.ts';
import type { Reading } from './yaml-fields.ts';

/** One declaration as the file wants it. */
export interface EphemeralManifest {
  readonly kind: 'ephemeral';
  readonly name: string;
  readonly options: EphemeralOptions;
}

/** The options of each declared queue, by name. */
export type Declarations = ReadonlyMap<string, EphemeralOptions>;

const DECLARATION = mapping(
  { kind: text, name: text, options: fieldsOf(BODY_SCHEMAS.ephemeral).options },
  'name',
);

/** Reads a declaration of a file. */
export function readEphemeral(reading: Reading, node: unknown): EphemeralManifest {
  return { options: {}, ...DECLARATION(reading, node, 'an ephemeral queue'), kind: 'ephemeral' };
}

/** Reads all declarations from the broker. */
export async function fetchDeclarations(queen: Queen): Promise<Declarations> {
  const { queues } = await queen.ephemeral.queues({ ownOptions: true });
  const declared = queues.filter(({ tier }) => tier === 'declared');
  return new Map(declared.map(({ queue, ownOptions }) => [queue, ownOptions ?? {}]));
}

/** Compares a declaration with the file. */
export function planEphemeral(
  queen: Queen,
  { name, options }: EphemeralManifest,
  declarations: Declarations,
): Plan {
  const before = declarations.get(name);
  return {
    isNew: before === undefined,
    changes: changesOf(before ?? {}, options),
    check: () => checkValues(queen, { ephemeral: { queue: name, options } }),
    execute: () => queen.ephemeral.configure(name, options),
  };
}
