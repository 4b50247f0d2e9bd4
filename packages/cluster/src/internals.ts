// The entry point for tools: classes whose methods the simulator's planted bugs replace, and the codecs
// that a benchmark measures. Nothing in production imports it.

export { CheckpointJob } from './checkpoint-job.ts';
export { InFlight } from './planning/in-flight.ts';
export type { InFlightEntry } from './planning/in-flight.ts';
export { LeaderClock, LogTime } from './leader-clock.ts';
export { Replica } from './replica.ts';
export {
  CALL,
  decodeAnswer,
  decodeCall,
  encodeAnswer,
  encodeCall,
} from './transport/peer-calls.ts';
