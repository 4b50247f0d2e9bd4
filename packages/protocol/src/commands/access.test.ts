// Names of tenants, grants, and keys that keep tenants apart.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DEFAULT_TENANT } from '../limits.ts';
import { accessKey, isGranted, splitTenantKey, tenantKey } from './access.ts';
import { parseTenant } from './tenant.ts';

test('a tenant is a short printable text, and a UUID has one spelling', () => {
  expect(parseTenant('Acme Inc. 🐝')).toBe('Acme Inc. 🐝');
  expect(parseTenant('0193A5F0-0000-7000-8000-00000000ABCD')).toBe(
    '0193a5f0-0000-7000-8000-00000000abcd',
  );
  expect(parseTenant('é'.repeat(64))).toBeDefined();
  for (const text of ['', 'é'.repeat(65), 'a\nb', 'a\tb', 'a\0', '\uDC00', '\uFEFFa']) {
    expect(parseTenant(text)).toBeUndefined();
  }
});

test.each([
  [undefined, 'q', true],
  [[], 'q', false],
  [['*'], 'q', true],
  [['orders'], 'orders', true],
  [['orders'], 'orders.eu', false],
  [['x', 'orders.*'], 'orders.eu', true],
  [['orders.*'], 'orders.', true],
  [['orders.*'], 'orders', false],
  [['o*s'], 'orders', false],
  [['o*s'], 'o*s', true],
])('grants %j and queue %s: %s', (grants, queue, expected) => {
  expect(isGranted(grants, queue)).toBe(expected);
});

test('the key of an access ignores the order of grants, and nothing else', () => {
  expect(accessKey(undefined)).toBe(DEFAULT_TENANT);
  const keyOf = (grants?: string[]) => accessKey({ tenant: 'a', grants });
  expect(keyOf(['x', 'y'])).toBe(keyOf(['y', 'x']));
  expect(new Set([keyOf(), keyOf([]), keyOf(['x', 'y']), keyOf(['x,y'])]).size).toBe(4);
});

test('a key gives back its tenant and its name, whatever characters they have', async () => {
  // The second half of U+1F400 is the code unit that separates the parts of a key.
  const part = fc.constantFrom('a', '\u{1F400}', '/', ':');
  const tenants = fc.oneof(fc.constant(DEFAULT_TENANT), fc.string({ unit: part, minLength: 1 }));
  const names = fc.string({ unit: fc.oneof(part, fc.constantFrom('\uDC00', '\uD83D', '\0')) });
  await fc.assert(
    fc.property(tenants, names, (tenant, name) => {
      expect(splitTenantKey(tenantKey(tenant, name))).toEqual({ tenant, name });
    }),
    { numRuns: 1000 },
  );
  expect(tenantKey(undefined, 'orders')).toBe('orders');
});
