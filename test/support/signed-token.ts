// Tokens for brokers that are started with `JWT_SECRET`.

import { createHmac } from 'node:crypto';

/** A JWT with these claims, signed with HS256. */
export function signedToken(secret: string, claims: object): string {
  const parts = [{ alg: 'HS256' }, claims].map((part) => Buffer.from(JSON.stringify(part)));
  const signed = parts.map((part) => part.toString('base64url')).join('.');
  return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}
