// What every part of one run shares: time, luck, the trace, what went wrong on purpose, and the first
// violation.

import { awkwardText } from '../../support/awkward-texts.ts';
import type { EphemeralEvent } from '../ephemeral/settings.ts';
import type { MixedEvent } from '../mixed/scene.ts';
import { Dice } from './dice.ts';
import type { FaultKind, Profile } from './profile.ts';
import { SnapshotLibrary } from '../nodes/snapshots.ts';
import { Trace } from './trace.ts';
import { VirtualTime } from './virtual-time.ts';

/** Things that go wrong without the nemesis choosing the moment. */
export type IncidentKind =
  | MixedEvent
  | 'budgetFilled'
  | 'upgradedUnderFaults'
  | EphemeralEvent
  | 'messageDropped'
  | 'messageDuplicated'
  | 'messageDelayed'
  | 'answerLost'
  | 'unsyncedLost'
  | 'unsyncedKept'
  | 'writeTorn'
  | 'crashAtDisk'
  | 'logStartMoved'
  | 'storeStartedLate'
  | 'prefixDropped'
  | 'readFromSegment'
  | 'readCompacted'
  | 'readBesideSegments'
  | 'segmentsInstalled'
  | 'snapshotInstalled'
  | 'peerCallLost'
  | 'catchUpKeptOwn'
  | 'catchUpResumed'
  | 'segmentDamaged'
  | 'segmentRepaired'
  | 'repairReadFromPeer'
  | 'readAwaitsRepair'
  | 'transferCrashed'
  | 'transferDone'
  | 'transferRefused'
  | 'transferInDoubt'
  | 'kafkaBatchRepeated'
  | 'kafkaRebalance'
  | 'kafkaCommitFenced'
  | 'filteredGroupCreated'
  | 'overtakenFiled'
  | 'linkStored'
  | 'linkRepeated'
  | 'linkSourceGone'
  | 'grantUsed'
  | 'grantDenied'
  | 'watchDelivered'
  | 'watchRemoved'
  | 'watchReset'
  | 'siteSwitched'
  | 'sitePromoted'
  | 'promotionRepeated'
  | 'mirrorBeyondFork'
  | 'writeLostWithSite'
  | `${'feed' | 'watch' | 'kafka'}${'Continued' | 'WentBack'}`
  | 'guardPassed'
  | 'guardFailed'
  | 'changeTaken'
  | 'changeRefused';

/** A property that does not hold. */
export interface Violation {
  /** Name of the property. */
  readonly property: string;
  readonly message: string;
}

/** One run's world. */
export class World {
  readonly seed: number;
  readonly profile: Profile;
  readonly time: VirtualTime;
  readonly snapshots: SnapshotLibrary;
  readonly trace: Pick<Trace, 'isOn' | 'lines' | 'add'>;
  /** In the world of a standby, that of its source. The two share time, trace, counts and violation. */
  readonly source: World | undefined;
  /** Faults so far, by kind. */
  readonly faults: Map<FaultKind | IncidentKind, number>;
  /** True while nothing goes wrong: during most foundings, and after the faults. */
  isPeaceful: boolean;
  /** False once a process led that had only a wrong wall clock to tell the log's time by. */
  isLogTimeKnown = true;
  #violation: Violation | undefined;

  constructor(options: {
    readonly seed: number;
    readonly profile: Profile;
    readonly isTraced: boolean;
    readonly source?: World;
  }) {
    const { source } = options;
    this.source = source;
    this.snapshots = source?.snapshots ?? new SnapshotLibrary();
    this.faults = source?.faults ?? new Map();
    this.seed = options.seed;
    this.profile = options.profile;
    this.time = source?.time ?? new VirtualTime();
    this.isPeaceful = options.profile.foundsInPeace;
    this.trace = source
      ? {
          isOn: source.trace.isOn,
          lines: source.trace.lines,
          add: (text) => source.trace.add(() => `standby: ${text()}`),
        }
      : new Trace({ isOn: options.isTraced, nowUs: () => this.time.nowUs });
  }

  /** The first violation; the run ends with it. */
  get violation(): Violation | undefined {
    return (this.source ?? this).#violation;
  }

  /**
   * A client's name, key or id with this number. Some seeds take it from the pool of awkward texts, where the prefix
   * plays no part.
   */
  name(prefix: string, number: number, pool?: readonly string[]): string {
    // Queues count from 1, and only the pool's first text can name a topic.
    return this.hasAwkwardNames ? awkwardText(number ^ 1, pool) : `${prefix}${number}`;
  }

  get hasAwkwardNames(): boolean {
    return this.profile.features.awkwardNames === true;
  }

  /** Dice for one part of the run; equal names give equal luck. */
  dice(stream: number): Dice {
    return new Dice(this.seed, stream);
  }

  /** Reports that a property does not hold. Never throws: the product must not catch it. */
  violate(property: string, message: string): void {
    if (this.source !== undefined) return this.source.violate(property, `standby: ${message}`);
    if (this.#violation !== undefined) return;
    this.#violation = { property, message };
    this.trace.add(() => `VIOLATION of ${property}: ${message}`);
  }

  /** Adds to the violation what came to light only after it, and may be its cause. */
  remark(text: string): void {
    const violation = this.#violation;
    if (violation === undefined) return;
    this.#violation = { ...violation, message: `${violation.message}\n${text}` };
  }

  /** Counts a fault. */
  count(kind: FaultKind | IncidentKind): void {
    this.faults.set(kind, (this.faults.get(kind) ?? 0) + 1);
  }
}
