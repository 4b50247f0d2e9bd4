// What the other workspaces use of @queen-ts/ephemeral.

export type { Batch } from './batch.ts';
export { MessageIdReader } from './message-id.ts';
export { ownerOf } from './owner.ts';
export { PushRate } from './push-rate.ts';
export type { RateLimit } from './push-rate.ts';
export type { PushProblem } from './queue.ts';
export type { Shipment } from './shipment.ts';
export { EphemeralStore } from './store.ts';
export type { PopProblem, StoreLimits } from './store.ts';
export type { Allowance } from './tenant-memory.ts';
export { depthOf, listingOf, mergeDepths, mergeListings } from './views.ts';
export type { DepthView, EphemeralListing } from './views.ts';
export type { Watch } from './watches.ts';
