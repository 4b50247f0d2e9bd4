// `queen-ts token`: signs a JWT with `JWT_SECRET`. It reads the same variables as the broker, so a broker
// with this environment accepts the token. The secret has no option: arguments show in process lists.

import { readFileSync } from 'node:fs';

import { InvalidArgumentError, Option } from 'commander';
import type { Command } from 'commander';
import { durationOf } from '../conventions/values.ts';
import type { CliContext, CliHost } from '../host.ts';
import { DEFAULT_TENANT } from './backup/offline.ts';

/** Each role, and the variable that renames it. */
const ROLE_VARIABLES = {
  admin: 'JWT_ROLE_ADMIN',
  'read-write': 'JWT_ROLE_READ_WRITE',
  'read-only': 'JWT_ROLE_READ_ONLY',
  'write-only': 'JWT_ROLE_WRITE_ONLY',
} as const;

const TRUE = /^(true|1|yes|on)$/i;
const QUOTED = /^(?:"([^"]*)"|'([^']*)')$/;

interface TokenOptions {
  readonly role: keyof typeof ROLE_VARIABLES;
  readonly subject?: string;
  readonly tenant?: string;
  readonly queue?: readonly string[];
  /** In seconds. */
  readonly expiresIn: number;
}

/** Adds the command. */
export function addToken(program: Command, context: CliContext): void {
  const role = new Option('-r, --role <role>', 'what the token may do');
  const lifetime = new Option('-e, --expires-in <time>', 'such as 90s, 15m, 12h, 30d, or never');
  program
    .command('token')
    .description('print a JWT signed with JWT_SECRET')
    .addOption(role.choices(Object.keys(ROLE_VARIABLES)).makeOptionMandatory())
    .option('-s, --subject <name>', 'the caller, stored as producerSub', textOf(1024))
    .option('-t, --tenant <name>', 'the tenant; needs JWT_TENANT_CLAIM', textOf(128))
    .option('-q, --queue <name>', 'allow only this queue or prefix*; may be repeated', addGrant)
    .addOption(lifetime.argParser(parseLifetime).default(3600, '1h'))
    .action(async (options: TokenOptions, command: Command) => {
      const token = await mint(options, context.env, (text) => command.error(`error: ${text}`));
      context.writeOut(`${token}\n`);
    });
}

async function mint(
  { role, subject, tenant, queue, expiresIn }: TokenOptions,
  env: CliHost['env'],
  fail: (message: string) => never,
): Promise<string> {
  const setting = (name: string): string | undefined => unquoted(env[name]);
  const file = setting('JWT_SECRET_FILE');
  const secret =
    setting('JWT_SECRET') ??
    (file === undefined ? undefined : readSecret(file)) ??
    fail(
      'set JWT_SECRET to the secret of the broker, or JWT_SECRET_FILE to a readable file with it',
    );
  const alg = (setting('JWT_ALGORITHM') ?? 'auto').toUpperCase().replace(/^AUTO$/, 'HS256');
  if (!/^HS(256|384|512)$/.test(alg)) {
    fail('JWT_ALGORITHM must be HS256, HS384, HS512 or auto: other tokens come from their issuer');
  }
  const roleName = setting(ROLE_VARIABLES[role]) ?? role;
  const hasTenants = setting('JWT_TENANT_CLAIM') !== undefined;
  const needsTenant =
    tenant === undefined && TRUE.test(setting('JWT_TENANT_REQUIRED') ?? String(hasTenants));
  if (needsTenant && role !== 'admin') {
    fail(`this broker has tenants: add --tenant, which is ${DEFAULT_TENANT} for the default one`);
  }
  const clusterAdminName = setting('JWT_ROLE_CLUSTER_ADMIN') ?? 'cluster-admin';
  const audience = setting('JWT_AUDIENCE');
  const iat = Math.floor(Date.now() / 1000);
  const claims: Record<string, unknown> = {
    sub: subject,
    [setting('JWT_ROLES_CLAIM') ?? 'role']: needsTenant ? clusterAdminName : roleName,
    queues: queue,
    iss: setting('JWT_ISSUER'),
    [setting('JWT_AUDIENCE_CLAIM') ?? 'aud']: audience === '*' ? undefined : audience,
    iat,
    exp: expiresIn === Infinity ? undefined : iat + expiresIn,
  };
  if (tenant !== undefined) {
    // A claim that the broker does not read would give the token the default tenant.
    claims[setting('JWT_TENANT_CLAIM') ?? fail('--tenant needs JWT_TENANT_CLAIM')] = tenant;
  }
  // Every other command starts sooner without it.
  const { SignJWT } = await import('jose');
  return new SignJWT(claims)
    .setProtectedHeader({ alg, typ: 'JWT' })
    .sign(new TextEncoder().encode(secret));
}

/** Like the broker, which drops the white space and quotes that env files leave around a value. */
function unquoted(text: string | undefined): string | undefined {
  return text?.trim().replace(QUOTED, '$1$2').trim() || undefined;
}

function readSecret(path: string): string | undefined {
  try {
    return unquoted(readFileSync(path, 'utf8'));
  } catch {
    // The error quotes the path, which may be the secret itself by mistake.
    return undefined;
  }
}

function textOf(bytesMax: number): (text: string) => string {
  return (text) => {
    if (/^\P{Cc}+$/u.test(text) && Buffer.byteLength(text) <= bytesMax) return text;
    throw new InvalidArgumentError(`Use 1 to ${bytesMax} bytes without control characters.`);
  };
}

function addGrant(text: string, grants: readonly string[] = []): readonly string[] {
  if (/^([^*]+\*?|\*)$/.test(text)) return [...grants, text];
  throw new InvalidArgumentError('Use a queue name, or a prefix followed by *.');
}

function parseLifetime(text: string): number {
  if (text === 'never') return Infinity;
  const ms = durationOf(text) ?? 0;
  if (ms >= 1000) return Math.floor(ms / 1000);
  throw new InvalidArgumentError('Use a time such as 90s, 15m, 12h or 30d, or never.');
}
