// How a process that runs the broker has Node start.

/** The V8 flags of a broker. `deploy/docker/entrypoint.sh` and `docs/operating/running.md` have the same ones. */
export const BROKER_NODE_FLAGS = [
  // Limits each half of the young generation to 8 MiB. Under load, V8 would grow it to 128 MiB and keep that memory.
  // A small one is enough, because bodies, tables and payloads are stored outside of it.
  '--max-semi-space-size=8',
  // Gives buffers a limit of their own, which grows with the live ones. Otherwise new buffers count against the
  // limit of the node's small heap, and large requests cause frequent full collections.
  '--external-memory-accounted-in-global-limit',
  // Collects the heap at 1.5 times its live size, so that less garbage gathers. It needs the flag above.
  '--heap-growing-percent=50',
  // Keeps new objects in the young generation. Requests that wait for a commit often survive a collection, so V8 would
  // allocate later ones in the old generation, where dead requests keep their buffers alive (ADR 0021).
  '--no-allocation-site-pretenuring',
];
