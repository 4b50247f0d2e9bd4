// Reads a database URL as `psql` and Prisma do, where `pg` differs: several hosts, `sslmode` and `schema`.

import { invalidArgument } from '../errors.ts';

const URL_PARTS = /^(postgres(?:ql)?:\/\/(?:[^/?]*@)?)([^/?]*)(\/[^?]*)?(?:\?(.*))?$/s;

const SSL_MODES = [
  'disable',
  'allow',
  'prefer',
  'require',
  'verify-ca',
  'verify-full',
  'no-verify',
];

/** With any of these in a URL, `pg` would replace the TLS options that it is given. */
const TLS_PARAMETERS = ['sslmode', 'sslrootcert', 'sslcert', 'sslkey', 'sslnegotiation', 'ssl'];

/** The modes that `pg` reads as `verify-full`, and so did release 0.5.0. */
const WEAK_MODES = ['allow', 'prefer', 'require'];

const LOOPBACK_HOST = /^(localhost|127(\.\d+){3}|::1)$/i;

/** No public authority issues a certificate for these names and addresses. */
const PRIVATE_HOST =
  /^([^.:]+|.*\.(local|localhost|internal|svc)|(10\.\d+|192\.168|172\.(1[6-9]|2\d|3[01]))\.\d+\.\d+|f[cd][\da-f]{2}:.*)$/i;

const STRICT_HINT =
  "this sslmode checks the certificate for this host: name its authority with sslrootcert, or add uselibpqcompat=true for psql's weaker checks";

/** Options of a `pg.Client`: for each host, those to try in order. `tlsHint` explains a failure of TLS. */
export type Candidates = readonly (readonly object[])[];

/** Prisma's `schema`, and whether its `pgbouncer=true` names a pooler. */
export function prismaOptionsOf(database: unknown): {
  readonly schema: string | undefined;
  readonly isPooled: boolean;
} {
  const query = new URLSearchParams(
    typeof database === 'string' ? URL_PARTS.exec(database)?.[4] : '',
  );
  return { schema: query.get('schema') || undefined, isPooled: query.get('pgbouncer') === 'true' };
}

/** Throws `invalid_argument`, or the error of a certificate file that cannot be read. */
export async function candidatesOf(url: string): Promise<Candidates> {
  const [, start, authority, path = '/', search = ''] = URL_PARTS.exec(url) ?? [];
  // `pg` has further forms for sockets.
  if (authority === undefined) return [[{ connectionString: url }]];
  const query = new URLSearchParams(search);
  const hosts = hostsOf(authority, query);
  if (hosts.length > 1 && /standby|read-only/.test(query.get('target_session_attrs') ?? ''))
    throw invalidArgument('the outbox needs the primary: remove target_session_attrs from the URL');
  const tlsChoices = await tlsChoicesOf(query, false);
  const strictHosts = hosts.map(([host]) => host).filter((host) => staysVerified(host, query));
  const strictChoices = strictHosts.length === 0 ? [] : await tlsChoicesOf(query, true);
  const seconds = Number(query.get('connect_timeout'));
  const common = {
    ...(seconds > 0 && { connectionTimeoutMillis: seconds * 1000 }),
    ...(query.has('sslnegotiation') && { sslnegotiation: query.get('sslnegotiation') }),
  };
  for (const name of TLS_PARAMETERS) query.delete(name);
  const name = query.has('dbname') ? `/${encodeURI(query.get('dbname')!)}` : path;
  return hosts.map(([host, port]) => {
    query.set('host', host);
    query.set('port', port);
    const connectionString = `${start}${name}?${query.toString()}`;
    const isStrict = strictHosts.includes(host);
    const choices = host.startsWith('/') ? [false] : isStrict ? strictChoices : tlsChoices;
    const tlsHint = isStrict ? STRICT_HINT : undefined;
    return choices.map((ssl) => ({ ...common, connectionString, ssl, tlsHint }));
  });
}

/** An empty host or port leaves the choice to `pg`, which reads `PGHOST` and `PGPORT`. */
function hostsOf(authority: string, query: URLSearchParams): (readonly [string, string])[] {
  const parts = authority.split(',').map((it) => /^\[?(.*?)\]?(?::(\d*))?$/s.exec(it)!);
  const hosts = query.get('host')?.split(',') ?? parts.map((it) => decodeURIComponent(it[1]!));
  const ports = query.get('port')?.split(',') ?? parts.map((it) => it[2] ?? '');
  if (ports.length !== 1 && ports.length !== hosts.length)
    throw invalidArgument('the database URL must have one port, or one for each host');
  return hosts.map((host, i) => [host, ports[i] ?? ports[0]!]);
}

/** Whether release 0.5.0 may have made verified connections with a URL for which `psql` checks less. They must not get weaker. */
function staysVerified(host: string, query: URLSearchParams): boolean {
  const [env, execArgv] = [globalThis.process?.env ?? {}, globalThis.process?.execArgv ?? []];
  const impliesTls = ['sslrootcert', 'sslcert', 'sslkey', 'sslnegotiation'].some((it) =>
    query.has(it),
  );
  const mode =
    query.get('sslmode') ?? (query.has('ssl') ? '' : impliesTls ? 'require' : env['PGSSLMODE']);
  if (query.get('uselibpqcompat') === 'true' || !WEAK_MODES.includes(mode ?? '')) return false;
  if (query.has('sslrootcert')) return true;
  const name = host || env['PGHOST'] || 'localhost';
  const hasOwnRoots =
    Boolean(env['NODE_EXTRA_CA_CERTS'] || env['NODE_USE_SYSTEM_CA']) ||
    /--use-(system|openssl)-ca/.test([env['NODE_OPTIONS'], ...execArgv].join());
  return !LOOPBACK_HOST.test(name) && (hasOwnRoots || !PRIVATE_HOST.test(name));
}

/** The values of the option `ssl`, in the order in which to try them. `isStrict` makes any mode `verify-full`. */
async function tlsChoicesOf(
  query: URLSearchParams,
  isStrict: boolean,
): Promise<readonly (object | false)[]> {
  const setting = (name: string): string | undefined =>
    query.get(name) || globalThis.process?.env[`PG${name.toUpperCase()}`] || undefined;
  const [key, certificate] = [setting('sslkey'), setting('sslcert')];
  // Prisma's `sslcert` is the server's, and its client certificate is `sslidentity`.
  const root = setting('sslrootcert') ?? (key === undefined ? certificate : undefined);
  const isVerified = isStrict || root === 'system' || query.get('sslaccept') === 'strict';
  const ofSsl = query.get('ssl') ?? undefined;
  const mode =
    query.get('sslmode') ??
    (ofSsl &&
      (ofSsl === 'no-verify' ? ofSsl : /^(0|false)$/.test(ofSsl) ? 'disable' : 'verify-full')) ??
    setting('sslmode') ??
    (isVerified || root !== undefined ? 'verify-full' : 'prefer');
  if (!SSL_MODES.includes(mode))
    throw invalidArgument(`sslmode must be one of ${SSL_MODES.join(', ')}`);
  if (mode === 'disable' && !isStrict) return [false];
  const tls = {
    ca: await readFile(root === 'system' ? undefined : root),
    key: await readFile(key),
    cert: await readFile(key && certificate),
    pfx: await readFile(query.get('sslidentity') ?? undefined),
    passphrase: query.get('sslpassword') ?? undefined,
    ...checksOf(isVerified ? 'verify-full' : mode, root !== undefined),
  };
  if (isVerified) return [tls];
  return mode === 'prefer' ? [tls, false] : mode === 'allow' ? [false, tls] : [tls];
}

/** A public authority signs for anyone, so without a root of its own `verify-ca` also checks the name. */
function checksOf(mode: string, hasRoot: boolean): object {
  if (mode === 'verify-full' || (mode === 'verify-ca' && !hasRoot)) return {};
  if (mode === 'no-verify' || !hasRoot) return { rejectUnauthorized: false };
  return { checkServerIdentity: () => undefined };
}

async function readFile(path: string | undefined): Promise<Uint8Array | undefined> {
  if (path === undefined) return undefined;
  // The cast keeps bundlers for other runtimes from needing the module.
  const files = (await import('node:fs/promises' as string)) as {
    readFile(path: string): Promise<Uint8Array>;
  };
  return files.readFile(path);
}
