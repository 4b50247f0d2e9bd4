// Seals and opens the progress, result and error of a job. The leader seals them, because only it knows the job
// that an ack concerns.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { BrokerError, openPayload, SealBindings } from '@queen-ts/protocol';
import type { PayloadOpener, SealedPayload } from '@queen-ts/protocol';
import type { ErrorText } from '../../../messaging/ack/error-text.ts';
import { splitStack } from '../../../messaging/ack/error-text.ts';
import { Routes } from '../../../state/routing/routes.ts';
import type { State } from '../../../state/state.ts';
import { JOB_FLAG, SEALED, hasFlag } from './record.ts';
import type { Job } from './record.ts';

type Secret = 'progress' | 'result' | 'error' | 'extra';

/** The first byte of a binding. Those of messages start with 1, 2 or 3. */
const BINDING = '\u0004';

export function hasCipher(state: State): boolean {
  return state.feature(Routes).cipherOf !== undefined;
}

/** Whether this node lacks the key to store the data of a job. */
export function lacksKeyFor(state: State, job: Job): boolean {
  return hasFlag(job, JOB_FLAG.SEALED) && !hasCipher(state);
}

/** The stored form of `json`. Without `json`, it is what the job has. */
export function sealSecret(
  state: State,
  job: Job,
  name: Secret,
  json: string | Uint8Array | undefined,
): Uint8Array | undefined {
  if (json === undefined || lacksKeyFor(state, job)) return job[name];
  const { cipherOf } = state.feature(Routes);
  const plain = typeof json === 'string' ? encodeUtf8(json) : json;
  if (cipherOf === undefined) return plain;
  return isSecretJob(state, job) ? cipherOf(job.tenant).seal(plain, bindingOf(job, name)) : plain;
}

/** The stored form of the entry at a position of a job's history. `isSecret` says that it comes from an encrypted job. */
export function sealEntry(
  state: State,
  job: Job,
  position: number,
  json: Uint8Array,
  isSecret = false,
): Uint8Array {
  const { cipherOf } = state.feature(Routes);
  if (cipherOf === undefined || !(isSecret || isSecretJob(state, job))) return json;
  return cipherOf(job.tenant).seal(json, bindingOf(job, position));
}

/** The JSON of such an entry. Throws `encryption_key_mismatch`. */
export function openEntry(
  id: string,
  position: number,
  stored: Uint8Array,
  opener: PayloadOpener,
): Uint8Array {
  return stored[0] === SEALED ? opener.open(stored, bindingOf({ id }, position)) : stored;
}

/** A payload, sealed for another transaction id in its partition. Undefined if this node lacks the key. */
export function sealAgain(
  state: State,
  place: Pick<Job, 'tenant' | 'queue' | 'partition'>,
  /** `partition` is the one that it was sealed for, if that is another. */
  message: SealedPayload & { readonly partition?: string },
  transactionId: string,
): Uint8Array | undefined {
  const cipher = state.feature(Routes).cipherOf?.(place.tenant);
  const binding = new SealBindings(place.queue, place.partition).given(encodeUtf8(transactionId));
  try {
    const origin = { queue: place.queue, partition: message.partition ?? place.partition };
    return cipher?.seal(openPayload(message, origin, cipher.opener), binding);
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

/** Whether its data is encrypted. That may have begun after its submit. */
export function isSecretJob(state: State, job: Job): boolean {
  return (
    hasFlag(job, JOB_FLAG.SEALED) ||
    state.tenants.queuesOf(job.tenant).get(job.queue)?.options.encryptionEnabled === true ||
    job.places.some(({ queue }) => state.queues.get(queue)?.options.encryptionEnabled)
  );
}

/** The stored form of an error in the broker's own words. */
export function plainError(text: string): Uint8Array {
  return encodeUtf8(JSON.stringify(text));
}

/** The JSON of a secret. Throws `encryption_key_mismatch`. */
function openSecret(job: Job, name: Secret, opener: PayloadOpener): string | undefined {
  const plain = openSecretBytes(job, name, opener);
  return plain && decodeUtf8(plain, 0, plain.length);
}

/** The same in UTF-8. */
export function openSecretBytes(
  job: Job,
  name: Secret,
  opener: PayloadOpener,
): Uint8Array | undefined {
  const stored = job[name];
  return stored?.[0] === SEALED ? opener.open(stored, bindingOf(job, name)) : stored;
}

/** The error of a job in its parts. Throws as {@link openSecret}. */
export function openJobError(job: Job, opener: PayloadOpener): ErrorText | undefined {
  const json = openSecret(job, 'error', opener);
  return json === undefined ? undefined : splitStack(JSON.parse(json) as string);
}

function bindingOf({ id }: Pick<Job, 'id'>, name: Secret | number): Uint8Array {
  return encodeUtf8(`${BINDING}${name}:${id}`);
}
