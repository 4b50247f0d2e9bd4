// The entry point for tests of other packages: a cluster in one process, on virtual time.

export { TestMembers } from './testing/test-members.ts';
