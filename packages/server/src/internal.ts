// What the benchmarks and the simulator need to run parts of a node. Any release may change it.

export { linkStatusOf } from './monitoring/link-status.ts';
export { SourceError } from './node/standby/source-client.ts';
export { Standby } from './node/standby/standby.ts';
export { SYSTEM_CLOCK, SystemRng } from './system/system.ts';
export { addBallast } from './threads/ballast.ts';
export { Channel } from './threads/channel.ts';
export type { ToCore, ToWorker, WorkerSettings } from './threads/edge/messages.ts';
export { EMPTY_REPORT } from './threads/edge/thread-counters.ts';
export type { FromPeerThread, PeerThreadSettings, ToPeerThread } from './threads/peer-messages.ts';
export { PeerThread } from './threads/peer-thread.ts';
export { createRings, openRings } from './threads/rings.ts';
