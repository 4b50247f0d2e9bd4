// Decides whether the cluster may store more data. The fullest voter's disk counts, because every
// voter stores every entry. The gate closes at a high watermark and reopens below a low one. Acks,
// deletions and reads continue while it is closed, so space can still be freed.

/** The watermarks, as used fractions of a disk in (0, 1]. */
export interface DiskMarks {
  /** The gate closes once any disk reaches this usage. */
  readonly high: number;
  /** The gate reopens once every disk is below this usage, which is at most `high`. */
  readonly low: number;
}

/** One member's disk. */
export interface VoterDisk {
  readonly nodeId: number;
  /** The used fraction of the file system that holds the member's data, in [0, 1]. */
  readonly used: number;
}

/** Tracks each voter's latest disk usage, and whether the gate is closed. */
export class DiskGate {
  readonly #marks: DiskMarks;
  readonly #disks = new Map<number, number>();
  #isClosed = false;

  constructor(marks: DiskMarks) {
    this.#marks = marks;
  }

  /** The usage below which the gate is open, whatever came before. */
  get lowMark(): number {
    return this.#marks.low;
  }

  /** Whether growth is refused. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The fullest disk that is known; undefined before the first report. */
  get worstVoterDisk(): VoterDisk | undefined {
    let worst: VoterDisk | undefined;
    for (const [nodeId, used] of this.#disks) {
      if (worst === undefined || used > worst.used) worst = { nodeId, used };
    }
    return worst;
  }

  /** Records a voter's disk usage: this node's own sample, or a peer's report. */
  report({ nodeId, used }: VoterDisk): void {
    this.#disks.set(nodeId, used);
    this.#update();
  }

  /** Forgets all other nodes, so that non-voters and silent voters cannot keep the gate closed. */
  retain(voters: readonly number[]): void {
    for (const nodeId of this.#disks.keys()) {
      if (!voters.includes(nodeId)) this.#disks.delete(nodeId);
    }
    this.#update();
  }

  #update(): void {
    const used = this.worstVoterDisk?.used ?? 0;
    // Between the watermarks the gate keeps its state, so that it does not flap.
    if (used >= this.#marks.high) this.#isClosed = true;
    else if (used < this.#marks.low) this.#isClosed = false;
  }
}
