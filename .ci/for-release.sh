# Sourced by `run`, which leaves these files out, and by `release`, which runs them.
# A test whose subject is a crash, a stored format or the isolation of tenants does not belong here.

FOR_RELEASE=(
  # Other ways to install the packages than the tarball.
  test/e2e/package/fresh-clone.long.test.ts
  test/e2e/package/machines.long.test.ts
  test/e2e/package/runtimes.long.test.ts
  test/e2e/package/toolchains.long.test.ts
  test/e2e/python/package.long.test.ts
  # Large amounts of data.
  test/conformance/segments.long.test.ts
  test/integration/disk-space.long.test.ts
  test/integration/routing-memory.long.test.ts
  test/integration/segments.long.test.ts
  test/e2e/cluster/shared-memory.long.test.ts
  # On three real nodes, what the simulator or a file with one node checks.
  test/e2e/cluster/starting.long.test.ts
  test/e2e/cluster/ephemeral.long.test.ts
  test/e2e/cluster/disk-gate.long.test.ts
  # Random faults of the network. `sdk-failover` and the SDK's short tests have fixed ones.
  test/e2e/cluster/sdk-faults.long.test.ts
  # The outbox with large tables and with other programs.
  test/integration/outbox/operations.long.test.ts
  test/integration/outbox/orms.long.test.ts
  # The document service, with three nodes, PostgreSQL, Python and Chromium.
  test/e2e/examples/documents.long.test.ts
  # Requests at their limits.
  test/integration/tasks/full-backlog.long.test.ts
  test/fuzz/limits.long.test.ts
  test/fuzz/limits-alone.long.test.ts
  # An exception in every route and background job. Shorter files test the guard against them.
  test/checklist/exceptions.long.test.ts
  # The project's own tools.
  test/integration/tools-tls.long.test.ts
  bench/tools.long.test.ts
  test/integration/demo.long.test.ts
  test/integration/load.long.test.ts
  test/e2e/cluster/edge-benchmark.long.test.ts
)
