// Sums the bytes that every node stores for a tenant. A feature that stores tenant data adds it
// here.

import { DeliveryNotes } from '../../messaging/delivery-notes/state.ts';
import type { State } from '../../state/state.ts';
import { EphemeralDeclarations } from '../ephemeral/state.ts';
import { KafkaGroups } from '../kafka-groups/state.ts';
import { KvState } from '../kv/state.ts';
import { Producers } from '../producers/state.ts';
import { Schedules } from '../schedules/state.ts';
import { Streams } from '../streams/state.ts';
import { Timers } from '../timers/state.ts';
import { Traces } from '../traces/state.ts';
import { Quotas } from './state.ts';

/** A tenant's part of the state memory budget: its rows of KV, locks, timers, schedules, traces, streams and Kafka groups. */
export function stateBytesOf(state: State, tenant: string): number {
  return (
    (state.feature(KvState).bytesByTenant.get(tenant) ?? 0) +
    (state.feature(Timers).usage.get(tenant)?.rowBytes ?? 0) +
    (state.feature(Schedules).usage.get(tenant)?.bytes ?? 0) +
    (state.feature(KafkaGroups).bytesByTenant.get(tenant) ?? 0) +
    (state.feature(Traces).bytesByTenant.get(tenant) ?? 0) +
    (state.feature(Streams).usage.bytesByTenant.get(tenant) ?? 0) +
    (state.feature(Streams).overhead.bytesByTenant.get(tenant) ?? 0)
  );
}

/** What counts against a tenant's `maxBytes`, except for the messages of its ephemeral queues. */
export function storedBytesOf(state: State, tenant: string): number {
  return (
    state.tenants.storedBytesOf(tenant) +
    stateBytesOf(state, tenant) +
    state.feature(DeliveryNotes).bytesOf(tenant) +
    state.feature(Producers).bytesOf(tenant) +
    (state.feature(Timers).usage.get(tenant)?.bytes ?? 0) +
    (state.feature(EphemeralDeclarations).bytesByTenant.get(tenant) ?? 0)
  );
}

/** Bytes that a tenant's quota leaves for its ephemeral queues on one node. */
export function ephemeralAllowanceOf(state: State, tenant: string): number | 'suspended' {
  const { enabled = true, maxBytes } = state.feature(Quotas).byTenant.get(tenant) ?? {};
  if (!enabled) return 'suspended';
  return maxBytes === undefined ? Infinity : maxBytes - storedBytesOf(state, tenant);
}
