// What a sender sets on a message that is sent later. A field that is added here reaches the engine's envelope from
// timers, jobs and schedules.

/** A message, apart from its queue and its ids. */
export interface SentMessage {
  readonly partition: string;
  /** In their stored form; empty without any. */
  readonly headers: Uint8Array;
  /** JSON, or its sealed form. */
  readonly payload: Uint8Array;
  /** From 0 to 9. The default is 0, or for the child of a job that job's. */
  readonly priority?: number | undefined;
}
