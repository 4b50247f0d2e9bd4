// A test broker whose requests name their tenant in the trusted header.

import { onTestFinished, vi } from 'vitest';
import { ScopedBroker } from '../api/tenancy/scoped-broker.ts';
import { createTestBroker } from '../embedded/test-broker/create-test-broker.ts';
import { fullPath } from './callers.ts';

/** A response with its body parsed; `body` is undefined when it is not JSON. */
interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests assert on the shape
  readonly body: any;
}

/** Sends a request to a path below `/api/v1`. */
export type Send = (
  method: string,
  path: string,
  body?: unknown,
  headers?: Readonly<Record<string, string>>,
) => Promise<Reply>;

/** Two tenants. */
export const ACME = 'aaaaaaaa-0000-4000-8000-000000000001';
export const OTHER = 'bbbbbbbb-0000-4000-8000-000000000002';

/** Starts a broker that stops with the test. `operator` acts as the default tenant. */
export async function tenantBroker(
  settings: Readonly<Record<string, string | number>> = {},
): Promise<{
  readonly operator: Send;
  readonly acme: Send;
  readonly other: Send;
  readonly advance: (durationMs: number) => Promise<void>;
  readonly metrics: () => Promise<string>;
}> {
  const env = { QUEEN_TENANCY_HEADER: 'true', QUEEN_KV_TRUSTED_PROXY: 'true', ...settings };
  const broker = await createTestBroker({ env });
  onTestFinished(() => broker.close());
  const sender =
    (tenant: Readonly<Record<string, string>>): Send =>
    async (method, path, body, more) => {
      const response = await broker.fetch(fullPath(path), {
        method,
        headers: { 'content-type': 'application/json', ...tenant, ...more },
        ...(body !== undefined && { body: JSON.stringify(body) }),
      });
      const { status, headers } = response;
      const text = await response.text();
      const isJson = headers.get('content-type')?.includes('json') === true && text !== '';
      return { status, headers, text, body: isJson ? JSON.parse(text) : undefined };
    };
  return {
    operator: sender({}),
    acme: sender({ 'x-queen-tenant': ACME }),
    other: sender({ 'x-queen-tenant': OTHER }),
    advance: (durationMs) => broker.clock.advance(durationMs),
    metrics: async () => (await broker.fetch('/metrics/prometheus')).text(),
  };
}

/** Turns encryption on for a tenant's queue also if the node has no key, as if another node had done so. */
export async function encryptQueue(send: Send, queue: string): Promise<void> {
  const encrypts = vi.spyOn(ScopedBroker.prototype, 'encrypts').mockReturnValue(true);
  await send('POST', '/configure', { queue, options: { encryptionEnabled: true } });
  encrypts.mockRestore();
}
