// The entry point for tests of other packages: a cluster in one process, on virtual time.

export { TestMembers } from './testing/test-members.ts';

// For the simulator, which assembles members on its own clock and network.
export type { EphemeralRequest } from './ephemeral/calls.ts';
export { afterCrash, diskOptions, emptyDisk } from './testing/test-disk.ts';
export type { TestDisk } from './testing/test-disk.ts';
export { MemoryNetwork } from './transport/testing/memory-network.ts';
