// A pop's outcome on its way to another thread or member. The general codecs would visit every field of every
// claim by name, so the claims travel as one array of bytes.

import { ByteReader, ByteWriter } from '@queen-ts/base';
import type { Claim, PopOutcome } from '../../commands/outcomes.ts';
import { readClaims, writeClaims } from '../../entry/outcomes/pop-outcome.ts';

/** Fewer claims are cheaper to send as they are. */
const PACKED_CLAIMS_MIN = 4;

const CLAIM_SIZE_HINT = 64;

type PackedPop = Omit<PopOutcome, 'claims'> & { readonly claims: Uint8Array };

/** Packs the claims of a pop's outcome. Returns any other value, and a pop with hand-outs or jobs, as it is. */
export function packPop(value: unknown): unknown {
  const pop = value as PopOutcome | null | undefined;
  if (pop?.kind !== 'pop' || pop.claims.length < PACKED_CLAIMS_MIN) return value;
  if (!pop.claims.every(isPackable)) return value;
  const writer = new ByteWriter({ capacity: pop.claims.length * CLAIM_SIZE_HINT });
  writeClaims(writer, pop.claims, true);
  return { ...pop, claims: writer.written() } satisfies PackedPop;
}

/** The packed form has only the fields that every claim has. */
function isPackable({ handouts, jobs, steps }: Claim): boolean {
  return handouts === undefined && jobs === undefined && steps === undefined;
}

/** Reverses {@link packPop}. Throws CodecError. */
export function unpackPop(value: unknown): unknown {
  const pop = value as PackedPop | null | undefined;
  if (pop?.kind !== 'pop' || !(pop.claims instanceof Uint8Array)) return value;
  const reader = new ByteReader(pop.claims);
  const claims = readClaims(reader);
  reader.expectEnd();
  return { ...pop, claims } satisfies PopOutcome;
}

/**
 * Empties an outcome after its last use. The promises of a long poll are in V8's old generation, so their result would
 * survive until the next full collection, and make those collections several times as frequent.
 */
export function dropClaims(pop: PopOutcome): void {
  (pop.claims as unknown[]).length = 0;
}
