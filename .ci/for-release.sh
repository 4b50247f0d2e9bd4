# Sourced by `run`, which leaves these files out, and by `release`, which runs them.

# Costly files that few changes affect.
FOR_RELEASE=(
  # They need the programs of older releases.
  test/upgrade/conversion.long.test.ts
  # Goes on with the open work in every release's recording. `frozen.long` opens and compares them all.
  test/upgrade/recorded-state.long.test.ts
  # Other ways to install the package than its tarball.
  test/e2e/package/fresh-clone.long.test.ts
  test/e2e/package/machines.long.test.ts
  test/e2e/package/runtimes.long.test.ts
  test/e2e/package/toolchains.long.test.ts
  # Faults of standbys and backups on real processes. Simulations and shorter files cover their protocols.
  test/e2e/cluster/standby/kills.long.test.ts
  test/e2e/cluster/standby/standby.long.test.ts
  test/e2e/cluster/starting.long.test.ts
  test/e2e/cluster/self-repair.long.test.ts
  test/e2e/cluster/standby/readers.long.test.ts
  test/e2e/cluster/backup/continuous.long.test.ts
  test/e2e/cluster/backup/delete-during-backup.long.test.ts
  test/e2e/cluster/backup/salvage.long.test.ts
  # Large amounts of data in segments.
  test/conformance/segments.long.test.ts
  test/integration/disk-space.long.test.ts
  test/integration/segments.long.test.ts
  test/integration/routing-memory.long.test.ts
  test/e2e/cluster/catch-up.long.test.ts
  # The outbox with large tables, other programs and faults that take seconds.
  test/integration/outbox/operations.long.test.ts
  test/integration/outbox/orms.long.test.ts
  test/upgrade/outbox.long.test.ts
  # The document service, with three nodes, PostgreSQL, Python and Chromium.
  test/e2e/examples/documents.long.test.ts
  # The order and the agent under random kills. Shorter files run both.
  test/e2e/examples/tasks-chaos.long.test.ts
  # The Python package in outages, and the ways to install it.
  test/e2e/python/package.long.test.ts
  # Requests at their limits.
  test/integration/jobs/pipelines-full.long.test.ts
  test/fuzz/limits.long.test.ts
  test/fuzz/limits-alone.long.test.ts
  test/e2e/cluster/shared-memory.long.test.ts
  # An exception in every route and background job. Shorter files test the guard against them.
  test/checklist/exceptions.long.test.ts
  # Checks of the simulator itself, with planted bugs. Its runs of the product stay.
  test/simulation/mutants.long.test.ts
  # On three real nodes, what the simulator or a file with one node checks.
  test/e2e/cluster/joined-calls.long.test.ts
  test/e2e/cluster/noisy-neighbour.long.test.ts
  test/e2e/cluster/ephemeral.long.test.ts
  test/e2e/cluster/conformance.long.test.ts
  test/e2e/cluster/disk-gate.long.test.ts
  # Random faults of the network. `sdk-failover` and the SDK's short tests have fixed ones.
  test/e2e/cluster/sdk-faults.long.test.ts
  # The project's own tools.
  test/integration/tools-tls.long.test.ts
  bench/tools.long.test.ts
  test/integration/demo.long.test.ts
  test/integration/load.long.test.ts
  test/e2e/cluster/edge-benchmark.long.test.ts
)
