// The mode of a consumer group on a queue: ordered, or pop mode with one receipt per message.

/** How a group shares the messages of a partition. */
export type GroupMode = 'ordered' | 'pop';

/** Options of a group in pop mode. */
export interface PopModeOptions {
  invisibleMs: number;
  maxInvisibleMs: number;
  maxInFlight: number;
  maxUnsettled: number;
  shareWorkers: number;
  maxDeliveries: number;
  retryLimit: number;
  backoffMs: readonly number[];
  expiryBackoffMs: readonly number[];
  lateAck: 'reject' | 'accept';
  deadLetter: 'inherit' | 'on' | 'off';
}

/** Options to change (null restores a default), and how to make the change. */
export type ModeChange = {
  readonly [Name in keyof PopModeOptions]?: PopModeOptions[Name] | null;
} & {
  /** What to do while messages are in flight. Default: `refuse`. */
  readonly inFlight?: 'refuse' | 'drain' | 'force';
  readonly drainTimeoutMs?: number;
  readonly optionsMode?: 'merge' | 'replace';
  readonly expectedVersion?: number;
  readonly dryRun?: boolean;
};

/** The mode of a group as the broker reports it. */
export interface ModeState {
  readonly queue: string;
  readonly consumerGroup: string;
  readonly mode: GroupMode;
  readonly state: 'active' | 'draining';
  readonly version: number;
  readonly inFlight: { readonly leased: number; readonly waiting: number };
  readonly options: PopModeOptions;
}

/** The body of the request that sets a mode. */
export function modeBody(mode: GroupMode, change: ModeChange): object {
  const { inFlight, drainTimeoutMs, optionsMode, expectedVersion, dryRun, ...rest } = change;
  const options = Object.keys(rest).length === 0 ? undefined : rest;
  return { mode, options, optionsMode, inFlight, drainTimeoutMs, expectedVersion, dryRun };
}
