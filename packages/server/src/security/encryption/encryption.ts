// Encryption at rest on one node: its keys, and its policy for encrypting queues when it has none. The node that
// receives a push seals it before forwarding it to the leader. Each node decrypts the payloads that it returns.

import type { Clock } from '@queen-ts/base';
import type { Broker, RequestOptions } from '@queen-ts/cluster';
import { NO_OPENER, openDeadLetter, SealBindings, SEALING, SEAL_SIZE } from '@queen-ts/protocol';
import type {
  DeadLetterRow,
  JobsCommand,
  Outcome,
  PayloadOpener,
  ProduceCommand,
  PushCommand,
  PutScheduleCommand,
  ReplayDeadLetterCommand,
  Sealing,
  StreamCycleCommand,
  TimersCommand,
  TransactionCommand,
} from '@queen-ts/protocol';
import { encodeUtf8, formatUuid } from '@queen-ts/base';
import type { EncryptionSettings } from '../../config/encryption-settings.ts';
import { paced } from '../../system/paced.ts';
import { KeyRing } from './key-ring.ts';
import type { PayloadCipher } from './payload-cipher.ts';
import { sealJobs } from './seal-jobs.ts';
import { sealPush } from './seal-push.ts';
import { sealSchedule } from './seal-schedule.ts';
import { scheduledQueues, sealTimers } from './seal-timers.ts';
import { tenantCipher } from './tenant-cipher.ts';
import type { Cipher } from './tenant-cipher.ts';

interface EncryptionParts {
  readonly broker: Pick<Broker, 'encrypts' | 'submit'>;
  readonly clock: Clock;
}

interface Keys {
  /** Opens with every key. */
  readonly cipher: Cipher | undefined;
  /** The keys that only open. */
  readonly readers: readonly PayloadCipher[];
}

const NO_KEY_ID = new Uint8Array(0);

/** A command that may bring messages. */
type Pushing =
  | JobsCommand
  | ProduceCommand
  | PushCommand
  | PutScheduleCommand
  | StreamCycleCommand
  | TimersCommand
  | TransactionCommand;

/** A dead letter with the command that sends its copy away. */
export interface Replay {
  readonly letter: DeadLetterRow;
  readonly command: ReplayDeadLetterCommand;
}

/** Seals what comes in and opens what goes out. */
export class Encryption {
  /** Opens payloads for responses. */
  readonly opener: PayloadOpener;
  /** The ids of the keys that only open, for a pop with `autoAck`. Undefined without such keys. */
  readonly readKeyIdsForPop: readonly Uint8Array[] | undefined;
  readonly #cipher: Cipher | undefined;
  readonly #settings: EncryptionSettings;
  readonly #sealing: Sealing;
  readonly #broker: Pick<Broker, 'encrypts' | 'submit'>;
  readonly #clock: Clock;
  readonly #readers: readonly PayloadCipher[];

  constructor(parts: EncryptionParts, settings: EncryptionSettings, keys?: Keys) {
    const { encryptionKey: key, storesPlaintextWithoutKey } = settings;
    const { cipher, readers } = keys ?? keysOf(settings);
    this.#settings = settings;
    this.#broker = parts.broker;
    this.#clock = parts.clock;
    this.#cipher = cipher;
    this.#readers = readers;
    this.readKeyIdsForPop =
      readers.length === 0 ? undefined : readers.map(({ keyIdBytes }) => keyIdBytes);
    this.opener = cipher ?? NO_OPENER;
    const keyless = storesPlaintextWithoutKey ? SEALING.WAIVED : SEALING.KEYLESS;
    this.#sealing = key === undefined ? keyless : SEALING.SEALED;
  }

  /** The encryption of one tenant, which submits through that tenant's broker. */
  scopedTo(broker: Pick<Broker, 'encrypts' | 'submit'>, tenant: string): Encryption {
    const cipher = this.#cipher && tenantCipher(this.#cipher, tenant);
    const parts = { broker, clock: this.#clock };
    return new Encryption(parts, this.#settings, { cipher, readers: this.#readers });
  }

  /** The id of the key, empty without one. */
  get keyIdBytes(): Uint8Array {
    return this.#cipher?.keyIdBytes ?? NO_KEY_ID;
  }

  /** The id of the key as text, undefined without one. */
  get keyId(): string | undefined {
    return this.#cipher?.keyId;
  }

  /** The ids of the keys that only open, as text. */
  get readKeyIds(): readonly string[] {
    return this.#readers.map(({ keyId }) => keyId);
  }

  /**
   * Submits a command with messages, sealed for the queues that encrypt. If the leader refuses it because a queue has
   * just begun to encrypt, it is resubmitted with every payload sealed.
   * @param alsoSealed further queues to seal for.
   */
  async submit(
    command: Pushing,
    options: RequestOptions,
    alsoSealed?: ReadonlySet<string>,
  ): Promise<Outcome> {
    const encrypts = (queue: string): boolean =>
      this.#broker.encrypts(queue) || alsoSealed?.has(queue) === true;
    const first = queuesOf(command).some(encrypts) ? await this.#seal(command, encrypts) : command;
    const outcome = await this.#broker.submit(first, options);
    if (!isEncryptionRequired(outcome)) return outcome;
    return this.#broker.submit(await this.#seal(command, () => true), options);
  }

  /**
   * Seals the copy of a dead letter for where it goes, or says that there is no key. What was encrypted
   * stays so, whatever the destination says. Throws as {@link PayloadOpener.open} does.
   */
  sealReplay({ letter, command }: Replay): ReplayDeadLetterCommand {
    const cipher = this.#cipher;
    if (cipher === undefined && !letter.isEncrypted) {
      const isWaived = this.#sealing === SEALING.WAIVED;
      return { ...command, sealing: isWaived ? SEALING.WAIVED : SEALING.KEYLESS };
    }
    // An edited payload replaces the stored one, which need not be readable. Without a key, opening throws.
    const edited = cipher === undefined ? undefined : command.payload;
    const payload = edited ?? openDeadLetter(letter, this.opener);
    if (cipher === undefined) return command;
    const { queue = letter.queue, partition = letter.partition } = command;
    const transactionId = encodeUtf8(`dlq:${formatUuid(command.id)}`);
    const sealed = new Uint8Array(payload.length + SEAL_SIZE);
    cipher.seal(payload, new SealBindings(queue, partition).given(transactionId), sealed, 0);
    return { ...command, sealing: SEALING.SEALED, payload: sealed };
  }

  async #seal(command: Pushing, encrypts: (queue: string) => boolean): Promise<Pushing> {
    if (command.kind === 'push') return this.#sealPush(command, encrypts);
    if (command.kind === 'produce') {
      const batches = [];
      for (const batch of command.batches) {
        batches.push({ ...batch, push: await this.#sealPush(batch.push, encrypts) });
      }
      return { ...command, batches };
    }
    const sealer = { encrypts, sealing: this.#sealing, cipher: this.#cipher };
    if (command.kind === 'schedule')
      return sealSchedule(command, sealer, this.#settings.encryptionKey);
    if (command.kind === 'timers') return paced(this.#clock, sealTimers(command, sealer));
    if (command.kind === 'jobs') return paced(this.#clock, sealJobs(command, sealer));
    const push = command.push && (await this.#sealPush(command.push, encrypts));
    if (command.kind === 'streamCycle') return { ...command, push };
    if (command.riders === undefined) return { ...command, push };
    const riders = [];
    for (const it of command.riders)
      riders.push(bringsMessages(it) ? await this.#seal(it, encrypts) : it);
    return { ...command, push, riders };
  }

  async #sealPush(push: PushCommand, encrypts: (queue: string) => boolean): Promise<PushCommand> {
    const sealings = Uint8Array.from(push.queues, (queue) =>
      encrypts(queue) ? this.#sealing : SEALING.NONE,
    );
    const cipher = this.#cipher;
    if (cipher === undefined) return { ...push, sealings };
    return paced(this.#clock, sealPush(push, sealings, cipher));
  }
}

/** The queues for which a command brings payloads. */
function queuesOf(command: Pushing): readonly string[] {
  if (command.kind === 'push') return command.queues;
  if (command.kind === 'produce') return command.batches.flatMap(({ push }) => push.queues);
  if (command.kind === 'schedule') return [command.definition.queue];
  if (command.kind === 'timers') return scheduledQueues(command);
  if (command.kind === 'jobs') return command.items.map(({ queue }) => queue);
  const pushed = command.push?.queues ?? [];
  const riders = command.kind === 'transaction' ? command.riders : undefined;
  return riders === undefined
    ? pushed
    : [...pushed, ...riders.filter(bringsMessages).flatMap(queuesOf)];
}

function bringsMessages(rider: { readonly kind: string }): rider is TimersCommand | JobsCommand {
  return rider.kind === 'timers' || rider.kind === 'jobs';
}

/** Whether the leader wants the payloads sealed. */
function isEncryptionRequired(outcome: Outcome): boolean {
  return outcome.kind === 'refused' && outcome.code === 'encryption_required';
}

function keysOf({ encryptionKey, encryptionReadKeys = [] }: EncryptionSettings): Keys {
  const cipher = encryptionKey && new KeyRing(encryptionKey, encryptionReadKeys);
  return { cipher, readers: cipher?.readers ?? [] };
}
