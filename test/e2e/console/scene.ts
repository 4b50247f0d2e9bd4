// What the console's tests share: the cluster, the browser, and names that would run as HTML.

import { createHmac, randomUUID } from 'node:crypto';
import type { Queen } from '@queen-ts/client';
import type { Page } from 'playwright-core';
import { eventually } from '../../support/eventually.ts';
import type { MemberCluster } from '../cluster/harness/member-cluster.ts';
import { WAIT_MS } from './browser.ts';
import type { Visit } from './browser.ts';

const PUSH_SIZE = 2500;

/** The cluster verifies tokens with it. */
export const JWT_SECRET = 'a-secret-for-the-console-0123456789';

/** The running parts. */
export interface Scene {
  readonly cluster: MemberCluster;
  /** An admin's client. */
  readonly queen: Queen;
  /** A client with other claims. */
  connect(claims: object): Queen;
  /** Opens the view `address` on node 1 or at `nodeUrl`, signed in as an admin unless `options` has a token. */
  open(address: string, options?: Visit, nodeUrl?: string): Promise<Page>;
}

/** A name that starts with `label`, and holds markup and characters that are special in a URL. */
export function hostile(label: string): string {
  return `${label}<script>alert(1)</script>/#?&%"'<img src=x onerror=alert(2)>`;
}

/** The address of a view, from its path segments. */
export function at(...segments: string[]): string {
  return `#/${segments.map(encodeURIComponent).join('/')}`;
}

/** A token that the cluster accepts. */
export function tokenOf(claims: object): string {
  const parts = [{ alg: 'HS256' }, { sub: 'tester', ...claims }];
  const text = parts
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${text}.${createHmac('sha256', JWT_SECRET).update(text).digest('base64url')}`;
}

/** `count` items, made from their positions. */
export function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Pushes items that name their own queues, which the SDK does one queue at a time. */
export async function pushItems(scene: Scene, claims: object, items: object[]): Promise<void> {
  const headers = { authorization: `Bearer ${tokenOf(claims)}` };
  for (let from = 0; from < items.length; from += PUSH_SIZE) {
    // With ids, a push that times out on a busy machine can be sent again.
    const batch = items
      .slice(from, from + PUSH_SIZE)
      .map((item) => ({ ...item, transactionId: randomUUID() }));
    const request = { method: 'POST', headers, body: JSON.stringify({ items: batch }) };
    const push = async () => {
      const response = await fetch(`${scene.cluster.urls[0]}/api/v1/push`, request);
      const text = await response.text();
      if (!response.ok) throw new Error(text);
      return true;
    };
    await eventually('a push', push, 2 * WAIT_MS);
  }
}

/** An admin's client for a tenant of its own, and a function that opens a view there. */
export function inTenant(scene: Scene, tenant: string) {
  const claims = { role: 'admin', tenant };
  const open = (address: string, nodeUrl?: string) =>
    scene.open(address, { token: tokenOf(claims) }, nodeUrl);
  return { queen: scene.connect(claims), open };
}
