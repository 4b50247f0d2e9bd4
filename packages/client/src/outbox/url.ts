// Reads a database URL as `psql` and Prisma do, where `pg` differs. Each parameter is obeyed, has no bearing, or is refused.

import { invalidArgument } from '../errors.ts';
import { loginRulesOf } from './login.ts';
import type { LoginRules } from './login.ts';

/** A password may have "?", "#" and "@" in it. A "?" right after a host and its port begins the parameters. */
const URL_PARTS =
  /^postgres(?:ql)?:\/\/(?:(?![^/?@:]*(?::\d+)?\?\w+=)([^/@]*(?:@[^/?@]*)*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s;

/** `pg` has these further forms for sockets. */
const SOCKET = /^(\/|socket:)/;

/** They are options of a `pg.Client` too. */
const DRIVER_PARAMETERS = [
  'user',
  'password',
  'options',
  'application_name',
  'fallback_application_name',
  'sslnegotiation',
  'statement_timeout',
  'lock_timeout',
  'idle_in_transaction_session_timeout',
];

/** Parameters with any value. Those after the second line tune the application's pool, or what the outbox sets itself. */
const FREE_PARAMETERS = [
  'host port dbname schema connect_timeout require_auth',
  'sslrootcert sslcert sslkey sslpassword sslidentity sslcrl',
  'connection_limit pool_timeout socket_timeout statement_cache_size max_connection_lifetime max_idle_connection_lifetime',
  'query_timeout client_encoding keepalives keepalives_idle keepalives_interval keepalives_count tcp_user_timeout',
  'load_balance_hosts sslcompression supa',
].flatMap((names) => names.split(' '));

const TLS_VERSIONS = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];

/** The values that can be obeyed. */
const CHOICES = new Map(
  Object.entries({
    sslmode: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'no-verify'],
    ssl: ['true', 'false', '1', '0', 'require', 'no-verify'],
    sslaccept: ['strict', 'accept_invalid_certs'],
    sslsni: ['1'],
    sslcertmode: ['allow'],
    ssl_min_protocol_version: TLS_VERSIONS,
    ssl_max_protocol_version: TLS_VERSIONS,
    uselibpqcompat: ['true', 'false'],
    channel_binding: ['disable', 'prefer', 'require'],
    gssencmode: ['disable', 'prefer'],
    target_session_attrs: ['any', 'read-write', 'primary'],
    pgbouncer: ['true', 'false'],
  }),
);

/** `pg` would drop these from the `connectionString` of its options. */
const URL_ONLY = /^(sslcrl|sslidentity|ssl_m.._protocol_version|dbname)$/;

/** With each of these, `psql` reads a variable such as `PGCHANNELBINDING` that chooses the server or protects the connection. */
const OF_ENVIRONMENT = [
  'service hostaddr requirepeer requiressl gssencmode channel_binding require_auth sslcertmode sslmode',
  'sslrootcert sslcert sslkey sslcrl sslcrldir ssl_min_protocol_version ssl_max_protocol_version',
].flatMap((names) => names.split(' '));

/** The modes that `pg` reads as `verify-full`, and so did release 0.5.0. */
const WEAK_MODES = ['allow', 'prefer', 'require'];

const LOOPBACK_HOST = /^(localhost|127(\.\d+){3}|::1)$/i;

/** No public authority issues a certificate for these names and addresses. */
const PRIVATE_HOST =
  /^([^.:]+|.*\.(local|localhost|internal|svc)|(10\.\d+|192\.168|172\.(1[6-9]|2\d|3[01]))\.\d+\.\d+|f[cd][\da-f]{2}:.*)$/i;

const STRICT_HINT =
  "this sslmode checks the certificate for this host: name its authority with sslrootcert, or add uselibpqcompat=true for psql's weaker checks";

/** Options of a `pg.Client`. `tlsHint` explains a failure of TLS. */
export interface Candidate {
  readonly tlsHint?: string | undefined;
  readonly login?: LoginRules | undefined;
}

/** Prisma's `schema`, and whether its `pgbouncer=true` names a pooler. */
export function prismaOptionsOf(database: unknown): {
  readonly schema: string | undefined;
  readonly isPooled: boolean;
} {
  const query = parametersOf(database);
  return { schema: query.get('schema') || undefined, isPooled: query.get('pgbouncer') === 'true' };
}

/** For each host, the options to try in order. Throws `invalid_argument`, or the error of a certificate file that cannot be read. */
export async function candidatesOf(database: string | object): Promise<Candidate[][]> {
  const query = parametersOf(database);
  if (typeof database !== 'string') return [[candidateOfOptions(database, query)]];
  if (SOCKET.test(database)) return candidatesOf({ connectionString: database });
  const [url, userInfo, authority, path = '', search = ''] = URL_PARTS.exec(database) ?? [];
  if (url === undefined)
    throw invalidArgument('the database URL must have the form postgres://user@host/name');
  // The rest of such a password would show in errors, as a host or a parameter.
  if (userInfo === undefined && authority!.includes(':') && /^[^=]*@/.test(path + search))
    throw invalidArgument('in the database URL, write a "/" of the password as %2F');
  for (const [name, value] of query) checkParameter(name, value, `${name} in the database URL`);
  for (const name of OF_ENVIRONMENT) {
    const value = settingOf(query, name);
    if (value !== undefined) checkParameter(name, value, `the variable ${variableOf(name)}`);
  }
  const hosts = hostsOf(authority!, query);
  const tlsChoices = await tlsChoicesOf(query, false);
  const strictHosts = hosts.map(([host]) => host).filter((host) => staysVerified(host, query));
  const strictChoices = strictHosts.length === 0 ? [] : await tlsChoicesOf(query, true);
  const seconds = Number(query.get('connect_timeout'));
  const [user = '', ...password] = (userInfo ?? '').split(':');
  const common = {
    user: decode(user),
    password: decode(password.join(':')),
    database: query.get('dbname') ?? decode(path),
    ...Object.fromEntries([...query].filter(([name]) => DRIVER_PARAMETERS.includes(name))),
    ...(seconds > 0 && { connectionTimeoutMillis: seconds * 1000 }),
    login: loginRulesOf((name) => settingOf(query, name)),
  };
  return hosts.map(([host, port]) => {
    const isStrict = strictHosts.includes(host);
    const choices = host.startsWith('/') ? [false] : isStrict ? strictChoices : tlsChoices;
    const tlsHint = isStrict ? STRICT_HINT : undefined;
    return choices.map((ssl) => ({ ...common, host, port, ssl, tlsHint }));
  });
}

/** `pg` reads their `connectionString`, as it does for the application's pool. */
function candidateOfOptions(options: object, query: URLSearchParams): Candidate {
  for (const [name, value] of query) {
    checkParameter(name, value, `${name} in the database URL`);
    if (URL_ONLY.test(name))
      throw invalidArgument(`pg ignores ${name} in a connectionString: pass the URL itself`);
  }
  const login = loginRulesOf((name) => query.get(name) || undefined);
  // In `pool.options`, the password is not enumerable.
  return Object.defineProperties({ login }, Object.getOwnPropertyDescriptors(options));
}

/** Those of a URL, or of the `connectionString` in options. In a password, "+" is no space. */
function parametersOf(database: unknown): URLSearchParams {
  const { connectionString: url = database } = Object(database) as { connectionString?: unknown };
  const search = (typeof url === 'string' && URL_PARTS.exec(url)?.[4]) || '';
  return new URLSearchParams(
    search.replaceAll(/password=[^&]*/g, (it) => it.replaceAll('+', '%2B')),
  );
}

function checkParameter(name: string, value: string, subject: string): void {
  if (DRIVER_PARAMETERS.includes(name) || FREE_PARAMETERS.includes(name)) return;
  const choices = CHOICES.get(name);
  if (choices === undefined)
    throw invalidArgument(`the outbox does not support ${subject}: remove it`);
  if (!choices.includes(value))
    throw invalidArgument(`for the outbox, ${subject} must be one of ${choices.join(', ')}`);
}

function variableOf(name: string): string {
  return `PG${name.replaceAll('_', '').toUpperCase()}`;
}

function settingOf(query: URLSearchParams, name: string): string | undefined {
  return query.get(name) || globalThis.process?.env[variableOf(name)] || undefined;
}

/** A "%" that begins no escape stands for itself, as it does for `pg`. */
function decode(text: string): string {
  return new URLSearchParams(`=${text.replaceAll(/[+&]/g, encodeURIComponent)}`).get('')!;
}

/** An empty host or port leaves the choice to `pg`, which reads `PGHOST` and `PGPORT`. */
function hostsOf(authority: string, query: URLSearchParams): (readonly [string, string])[] {
  const parts = authority.split(',').map((it) => /^\[?(.*?)\]?(?::(\d*))?$/s.exec(it)!);
  const hosts = query.get('host')?.split(',') ?? parts.map((it) => decode(it[1]!));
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
  const setting = (name: string): string | undefined => settingOf(query, name);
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
  if (mode === 'disable' && !isStrict) return [false];
  const ca = root === 'system' ? undefined : await readFile(root, 'root.crt');
  const checks = checksOf(isVerified ? 'verify-full' : mode, ca !== undefined);
  if (setting('sslcrl') !== undefined && 'rejectUnauthorized' in checks)
    throw invalidArgument('sslcrl needs a check of the certificate: add sslmode=verify-full');
  const ownKey = await readFile(key, 'postgresql.key');
  const tls = {
    ca,
    crl: await readFile(setting('sslcrl'), ca && 'root.crl'),
    key: ownKey,
    cert: ownKey && (await readFile(key && certificate, 'postgresql.crt')),
    pfx: await readFile(query.get('sslidentity') ?? undefined),
    passphrase: query.get('sslpassword') ?? undefined,
    minVersion: setting('ssl_min_protocol_version'),
    maxVersion: setting('ssl_max_protocol_version'),
    ...checks,
  };
  const given = Object.fromEntries(Object.entries(tls).filter(([, it]) => it !== undefined));
  if (isVerified) return [given];
  return mode === 'prefer' ? [given, false] : mode === 'allow' ? [false, given] : [given];
}

/** A public authority signs for anyone, so without a root of its own `verify-ca` also checks the name. */
function checksOf(mode: string, hasRoot: boolean): object {
  if (mode === 'verify-full' || (mode === 'verify-ca' && !hasRoot)) return {};
  if (mode === 'no-verify' || !hasRoot) return { rejectUnauthorized: false };
  return { checkServerIdentity: () => undefined };
}

/** Without a path, it reads the file `usual` of psql's folder, if that exists. */
async function readFile(path: string | undefined, usual?: string): Promise<Uint8Array | undefined> {
  const { HOME, APPDATA } = globalThis.process?.env ?? {};
  const folder = APPDATA ? `${APPDATA}/postgresql` : HOME && `${HOME}/.postgresql`;
  if (path === undefined && !(folder && usual)) return undefined;
  // The cast keeps bundlers for other runtimes from needing the module.
  const files = (await import('node:fs' as string)) as {
    existsSync(path: string): boolean;
    readFileSync(path: string): Uint8Array;
  };
  const file = path ?? `${folder}/${usual}`;
  return path !== undefined || files.existsSync(file) ? files.readFileSync(file) : undefined;
}
