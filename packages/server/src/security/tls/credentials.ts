// Reads and checks the PEM files of one TLS identity. A message names the variable and never quotes a
// file or a path: a key that was pasted in place of its path must not reach the log.

import type { TlsCredentials } from '@queen-ts/cluster';
import { selfHandshakeProblem } from '@queen-ts/cluster';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { ConfigError } from '../../config/config-error.ts';
import type { CredentialPaths } from '../../config/tls-settings.ts';

const FILE_BYTES_MAX = 1024 * 1024;
const CERTIFICATE_START = /(?=-----BEGIN CERTIFICATE-----)/;

/** When every certificate of a chain, and its authority, is valid, in milliseconds since the epoch. */
export interface Validity {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Reads the files. Rejects with ConfigError. */
export async function readCredentials(paths: CredentialPaths): Promise<TlsCredentials> {
  const { prefix } = paths;
  return {
    cert: await readPem(`${prefix}CERT`, paths.cert),
    key: await readPem(`${prefix}KEY`, paths.key),
    ...(paths.ca !== undefined && { ca: await readPem(`${prefix}CA`, paths.ca) }),
  };
}

/** Checks that the files are complete and belong together. Throws ConfigError. */
export function checkCredentials(prefix: string, credentials: TlsCredentials): Validity {
  const chain = parseCertificates(`${prefix}CERT`, credentials.cert);
  const key = orRefuse(
    () => createPrivateKey(credentials.key),
    `${prefix}KEY is not a complete PEM private key without a passphrase`,
  );
  if (!chain[0]!.checkPrivateKey(key)) {
    throw new ConfigError(`${prefix}KEY is not the key of the first certificate in ${prefix}CERT`);
  }
  if (credentials.ca !== undefined) chain.push(authorityOf(prefix, chain, credentials.ca));
  orRefuse(() => createSecureContext(credentials), `${prefix}CERT cannot be used for TLS`);
  return {
    fromMs: Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom))),
    toMs: Math.min(...chain.map(({ validTo }) => Date.parse(validTo))),
  };
}

/** Why members could not connect with credentials that passed {@link checkCredentials}; undefined if they can. */
export async function handshakeProblem(
  prefix: string,
  credentials: TlsCredentials,
): Promise<string | undefined> {
  const problem =
    credentials.ca === undefined ? undefined : await selfHandshakeProblem(credentials);
  if (problem === undefined) return undefined;
  return `${prefix}CERT fails a handshake ${problem}: it needs the usages serverAuth and clientAuth, and a valid ${prefix}CA`;
}

/** Whether a dialer that expects `name` accepts credentials that passed {@link checkCredentials}. */
export function isIssuedFor(name: string, { cert }: TlsCredentials): boolean {
  return checkServerIdentity(name, new X509Certificate(cert).toLegacyObject()) === undefined;
}

/** The certificate in `ca` that vouches for the chain. Of a renewed authority, the one that lasts longest. */
function authorityOf(
  prefix: string,
  chain: readonly X509Certificate[],
  ca: string,
): X509Certificate {
  const [authority] = parseCertificates(`${prefix}CA`, ca)
    .filter(({ publicKey }) => chain.some((it) => it.verify(publicKey)))
    .toSorted((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  if (authority !== undefined) return authority;
  throw new ConfigError(
    `${prefix}CERT is not signed by ${prefix}CA: add its authority there, or its intermediates after the certificate`,
  );
}

async function readPem(variable: string, path: string): Promise<string> {
  try {
    // Reading a pipe or a device might never end.
    const file = await stat(path);
    if (file.isFile() && file.size <= FILE_BYTES_MAX) return await readFile(path, 'utf8');
  } catch (error) {
    throw new ConfigError(
      `cannot read ${variable} (${codeOf(error)}): set it to the path of a PEM file that this user can read`,
    );
  }
  throw new ConfigError(`${variable} must be the path of a PEM file of at most 1 MiB`);
}

/** At least one. */
function parseCertificates(variable: string, text: string): X509Certificate[] {
  const blocks = text.split(CERTIFICATE_START).filter((it) => CERTIFICATE_START.test(it));
  if (blocks.length === 0) throw new ConfigError(`${variable} has no PEM certificate`);
  const problem = `${variable} has an incomplete or damaged certificate`;
  return blocks.map((block) => orRefuse(() => new X509Certificate(block), problem));
}

function orRefuse<T>(attempt: () => T, problem: string): T {
  try {
    return attempt();
  } catch (error) {
    throw new ConfigError(`${problem} (${codeOf(error)})`);
  }
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? 'unknown error';
}
