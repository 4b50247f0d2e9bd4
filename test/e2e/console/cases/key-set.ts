// Signing in at a node that verifies tokens with an identity provider's key set.

import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Browser } from 'playwright-core';
import { onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../../../support/broker-process.ts';
import { confirm, expectText, openDialog, visit } from '../browser.ts';
import { at } from '../scene.ts';

function newSigner() {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const header = { alg: 'EdDSA', kid: 'current' };
  const tokenOf = (claims: object): string => {
    const text = [header, { sub: 'ana', role: 'read-write', aud: 'queen', ...claims }]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
  };
  return { key: { ...publicKey.export({ format: 'jwk' }), ...header }, tokenOf };
}

/** Declares the tests. */
export function keySetCases(browser: () => Browser): void {
  test("accepts only the provider's tokens for this audience", async () => {
    const [provider, stranger] = [newSigner(), newSigner()];
    const keySet = JSON.stringify({ keys: [provider.key] });
    await using server = createServer((_request, response) => response.end(keySet));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const env = {
      JWT_ENABLED: 'true',
      JWT_ALGORITHM: 'EdDSA',
      JWT_JWKS_URL: `http://127.0.0.1:${server.address().port}/keys`,
      JWT_AUDIENCE: 'queen',
    };
    const broker = await BrokerProcess.launch({ env });
    onTestFinished(() => broker.dispose());
    const page = await visit(browser(), `${broker.url}/${at('queues')}`);
    const signIn = async (token: string) => {
      await page.getByLabel('Token').fill(token);
      await page.keyboard.press('Enter');
    };
    await signIn(stranger.tokenOf({}));
    await expectText(page.getByRole('alert'), /not accepted.*signature/i);
    await signIn(provider.tokenOf({ aud: 'another' }));
    await expectText(page.getByRole('alert'), /not accepted.*audience/i);
    await signIn(provider.tokenOf({}));
    await expectText(page.getByRole('complementary'), 'ana · read-write');
    const push = await openDialog(page, 'Push message');
    await push.getByLabel('Queue').fill('q');
    await confirm(push, 'Push', 'Pushed to Default in q');
  });
}
