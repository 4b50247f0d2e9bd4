// The `JWT_*` settings (docs/operating/security.md). Keys and the JWKS URL never appear in a message.

import { createPublicKey } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { badValue, ConfigError } from './config-error.ts';
import { readBoolean, readChoice, readInteger, readText } from './environment.ts';
import type { Environment } from './environment.ts';

/** A role that a token can carry. */
export type TokenRole = 'read-only' | 'write-only' | 'read-write' | 'admin';

/** Where and how often to fetch a JSON Web Key Set. */
export interface JwksSettings {
  readonly url: string;
  readonly refreshIntervalMs: number;
  readonly timeoutMs: number;
}

/** How tokens are verified and read. */
export interface JwtSettings {
  /** The accepted values of `alg`. There is a key source for each of them. */
  readonly algorithms: readonly string[];
  /** Verifies the HMAC algorithms, and only those. */
  readonly secret: Uint8Array | undefined;
  /** Verifies the other algorithms. At most one of `publicKey` and `jwks` is set. */
  readonly publicKey: KeyObject | undefined;
  readonly jwks: JwksSettings | undefined;
  readonly issuer: string | undefined;
  /** Undefined: any. */
  readonly audience: string | undefined;
  /** The claim that must be or contain `audience`. */
  readonly audienceClaim: string;
  readonly clockSkewSeconds: number;
  /** Exact paths, and prefixes that end with a slash, that need no token. */
  readonly skipPaths: readonly string[];
  /** The claims that hold role names. */
  readonly roleClaims: readonly string[];
  /** What the issuer calls each role. */
  readonly roleNames: Readonly<Record<TokenRole, string>>;
  readonly tenantClaim: string | undefined;
  /** The operator has stated that tokens need no tenant claim. */
  readonly waivesTenantClaim?: true;
  /** Set when tokens need the tenant claim: the name of the one role that does not. */
  readonly clusterAdminName: string | undefined;
}

const HMAC = ['HS256', 'HS384', 'HS512'];
const RSA = ['RS256', 'RS384', 'RS512'];
const RSA_PSS = ['PS256', 'PS384', 'PS512'];
/** By the curve of the key. */
const ECDSA: Readonly<Record<string, string>> = {
  prime256v1: 'ES256',
  secp384r1: 'ES384',
  secp521r1: 'ES512',
};
/** Two names of one algorithm. */
const EDDSA = ['EdDSA', 'Ed25519'];
const ALL = [...HMAC, ...RSA, ...RSA_PSS, ...Object.values(ECDSA), ...EDDSA];

const ALGORITHMS = new Map<string, readonly string[]>([
  ...ALL.map((name) => [name.toLowerCase(), [name]] as const),
  ['rs256', RSA],
  ['eddsa', EDDSA],
  ['ed25519', EDDSA],
  ['auto', ALL],
]);

const RSA_BITS_MIN = 2048;

/** The least that RFC 7518 allows for HS256. */
const SECRET_BYTES_MIN = 32;

/** Each of them shows that authentication was meant. */
const KEY_VARIABLES = [
  'JWT_SECRET_FILE',
  'JWT_SECRET',
  'JWT_PUBLIC_KEY_FILE',
  'JWT_PUBLIC_KEY',
  'JWT_JWKS_URL',
];

/** The variables that apply to every key source. */
const GENERAL_VARIABLES = [
  'JWT_ALGORITHM',
  'JWT_ISSUER',
  'JWT_AUDIENCE',
  'JWT_AUDIENCE_CLAIM',
  'JWT_CLOCK_SKEW',
  'JWT_SKIP_PATHS',
  'JWT_ROLES_CLAIM',
  'JWT_ROLES_ARRAY_CLAIM',
  'JWT_ROLE_ADMIN',
  'JWT_ROLE_READ_WRITE',
  'JWT_ROLE_READ_ONLY',
  'JWT_ROLE_WRITE_ONLY',
  'JWT_TENANT_CLAIM',
  'JWT_TENANT_REQUIRED',
  'QUEEN_PROXY_CP_TOKEN',
];

/** Whether `algorithm` is verified with the shared secret. */
export function isHmac(algorithm: string): boolean {
  return HMAC.includes(algorithm);
}

/** Whether the operator has decided for or against authentication. */
export function isJwtStated(environment: Environment): boolean {
  return readText(environment, 'JWT_ENABLED') !== undefined;
}

/** Returns undefined unless `JWT_ENABLED` is on. Throws ConfigError. */
export function readJwt(environment: Environment): JwtSettings | undefined {
  const key = KEY_VARIABLES.find((name) => readText(environment, name) !== undefined);
  if (key !== undefined && !isJwtStated(environment)) {
    throw new ConfigError(
      `${key} is set, but JWT_ENABLED is not: set JWT_ENABLED=true to require tokens, or JWT_ENABLED=false to run without authentication`,
    );
  }
  if (!readBoolean(environment, 'JWT_ENABLED', false)) return undefined;
  const text = (name: string, fallback: string): string => readText(environment, name) ?? fallback;
  const skew = { min: 0, max: 3600, fallback: 30 };
  const keys = readKeys(environment);
  return {
    ...keys,
    issuer: readText(environment, 'JWT_ISSUER'),
    audience: readAudience(environment, keys),
    audienceClaim: readAudienceClaim(environment),
    clockSkewSeconds: readInteger(environment, 'JWT_CLOCK_SKEW', skew),
    skipPaths: readSkipPaths(environment),
    roleClaims: [text('JWT_ROLES_CLAIM', 'role'), text('JWT_ROLES_ARRAY_CLAIM', 'roles')],
    roleNames: {
      admin: text('JWT_ROLE_ADMIN', 'admin'),
      'read-write': text('JWT_ROLE_READ_WRITE', 'read-write'),
      'read-only': text('JWT_ROLE_READ_ONLY', 'read-only'),
      'write-only': text('JWT_ROLE_WRITE_ONLY', 'write-only'),
    },
    tenantClaim: readText(environment, 'JWT_TENANT_CLAIM'),
    ...(!readBoolean(environment, 'JWT_TENANT_REQUIRED', true) && { waivesTenantClaim: true }),
    clusterAdminName: isTenantRequired(environment)
      ? text('JWT_ROLE_CLUSTER_ADMIN', 'cluster-admin')
      : undefined,
  };
}

/** The variables besides `JWT_ENABLED` that have an effect in an environment that {@link readJwt} accepts. */
export function jwtVariablesInUse(environment: Environment): readonly string[] {
  if (!readBoolean(environment, 'JWT_ENABLED', false)) return [];
  const wanted = readAlgorithms(environment);
  const pem =
    readText(environment, 'JWT_PUBLIC_KEY') ?? readText(environment, 'JWT_PUBLIC_KEY_FILE');
  const jwks = ['JWT_JWKS_URL', 'JWT_JWKS_REFRESH_INTERVAL', 'JWT_JWKS_TIMEOUT_MS'];
  const ofPublicKeys = pem === undefined ? jwks : ['JWT_PUBLIC_KEY'];
  return [
    ...GENERAL_VARIABLES,
    ...(isTenantRequired(environment) ? ['JWT_ROLE_CLUSTER_ADMIN'] : []),
    ...(wanted.some(isHmac) ? ['JWT_SECRET'] : []),
    ...(wanted.every(isHmac) ? [] : ofPublicKeys),
  ];
}

/** Whoever has the private key of a public one may also sign for other services. */
function readAudience(
  environment: Environment,
  { publicKey, jwks }: Pick<JwtSettings, 'publicKey' | 'jwks'>,
): string | undefined {
  const audience = readText(environment, 'JWT_AUDIENCE');
  if (audience === undefined && (publicKey ?? jwks) !== undefined) {
    throw new ConfigError(
      `${jwks === undefined ? 'JWT_PUBLIC_KEY' : 'JWT_JWKS_URL'} needs JWT_AUDIENCE, or the issuer's tokens for other services would pass: ` +
        'set it to the "aud" of tokens for this broker, or to * if the issuer signs for nothing else',
    );
  }
  return audience === '*' ? undefined : audience;
}

function readAudienceClaim(environment: Environment): string {
  const name = readText(environment, 'JWT_AUDIENCE_CLAIM');
  if (name !== undefined && readText(environment, 'JWT_AUDIENCE') === undefined) {
    throw new ConfigError('JWT_AUDIENCE_CLAIM needs JWT_AUDIENCE, the value that it must have');
  }
  return name ?? 'aud';
}

function isTenantRequired(environment: Environment): boolean {
  const hasClaim = readText(environment, 'JWT_TENANT_CLAIM') !== undefined;
  const isRequired = readBoolean(environment, 'JWT_TENANT_REQUIRED', hasClaim);
  if (isRequired && !hasClaim) {
    throw new ConfigError('JWT_TENANT_REQUIRED needs JWT_TENANT_CLAIM, the name of the claim');
  }
  return isRequired;
}

function readAlgorithms(environment: Environment): readonly string[] {
  return readChoice(environment, 'JWT_ALGORITHM', ALGORITHMS, ['HS256']);
}

function readKeys(
  environment: Environment,
): Pick<JwtSettings, 'algorithms' | 'secret' | 'publicKey' | 'jwks'> {
  const wanted = readAlgorithms(environment);
  const wantsSecret = wanted.some(isHmac);
  const wantsPublicKey = !wanted.every(isHmac);
  const secret = wantsSecret ? readSecret(environment) : undefined;
  const publicKey = wantsPublicKey ? readPublicKey(environment) : undefined;
  const jwks = wantsPublicKey && publicKey === undefined ? readJwks(environment) : undefined;
  const ofPublicKey = publicKey === undefined ? [] : algorithmsOf(publicKey);
  if (publicKey !== undefined && !wanted.some((name) => ofPublicKey.includes(name))) {
    throw new ConfigError(
      'JWT_PUBLIC_KEY does not fit JWT_ALGORITHM: RS and PS algorithms need an RSA key of at ' +
        `least ${RSA_BITS_MIN} bits, ES256 a P-256 key, ES384 P-384, ES512 P-521, and EdDSA an Ed25519 key`,
    );
  }
  const algorithms = wanted.filter((name) =>
    isHmac(name) ? secret !== undefined : jwks !== undefined || ofPublicKey.includes(name),
  );
  if (algorithms.length === 0) {
    throw new ConfigError(
      'JWT_ENABLED is on, but there is no key for JWT_ALGORITHM: HS256 (the default), HS384 and ' +
        'HS512 need JWT_SECRET; the RS, PS, ES and EdDSA algorithms need JWT_PUBLIC_KEY or JWT_JWKS_URL',
    );
  }
  return { algorithms, secret, publicKey, jwks };
}

function readSecret(environment: Environment): Uint8Array | undefined {
  const text = readText(environment, 'JWT_SECRET');
  // Anyone who knows the public key could sign tokens.
  if (text?.includes('-----BEGIN ') === true) {
    throw new ConfigError('JWT_SECRET holds a PEM key: put a public key into JWT_PUBLIC_KEY');
  }
  const secret = text === undefined ? undefined : new TextEncoder().encode(text);
  if (secret !== undefined && secret.length < SECRET_BYTES_MIN) {
    throw new ConfigError(
      `JWT_SECRET is so short that it can be guessed from any token: use at least ${SECRET_BYTES_MIN} random bytes, such as from \`openssl rand -hex 32\`, and mint new tokens`,
    );
  }
  return secret;
}

function readPublicKey(environment: Environment): KeyObject | undefined {
  // An env file has one line per variable, so line breaks often arrive as `\n`.
  const pem = readText(environment, 'JWT_PUBLIC_KEY')?.replaceAll(/(\\r)?\\n/g, '\n');
  if (pem === undefined) return undefined;
  if (pem.includes('PRIVATE KEY-----')) {
    throw new ConfigError('JWT_PUBLIC_KEY holds a private key: use `openssl pkey -pubout` on it');
  }
  try {
    return createPublicKey(pem);
  } catch {
    throw new ConfigError(
      'JWT_PUBLIC_KEY is not valid: use the text of a public key or certificate in PEM format',
    );
  }
}

function algorithmsOf({ asymmetricKeyType: type, asymmetricKeyDetails }: KeyObject): string[] {
  const { modulusLength = 0, namedCurve = '' } = asymmetricKeyDetails ?? {};
  if (type === 'rsa' && modulusLength >= RSA_BITS_MIN) return [...RSA, ...RSA_PSS];
  const ecdsa = ECDSA[namedCurve];
  if (type === 'ec' && ecdsa !== undefined) return [ecdsa];
  return type === 'ed25519' ? EDDSA : [];
}

function readJwks(environment: Environment): JwksSettings | undefined {
  const text = readText(environment, 'JWT_JWKS_URL');
  if (text === undefined) return undefined;
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password !== '') {
    throw new ConfigError('JWT_JWKS_URL is not valid: use an http(s) URL without credentials');
  }
  const interval = { min: 1, max: 7 * 86_400, fallback: 3600 };
  const timeout = { min: 1, max: 60_000, fallback: 5000 };
  return {
    url: url.href,
    refreshIntervalMs: readInteger(environment, 'JWT_JWKS_REFRESH_INTERVAL', interval) * 1000,
    timeoutMs: readInteger(environment, 'JWT_JWKS_TIMEOUT_MS', timeout),
  };
}

function readSkipPaths(environment: Environment): readonly string[] {
  const name = 'JWT_SKIP_PATHS';
  const text = readText(environment, name) ?? '';
  const paths = text.split(/[\s,]+/).filter((path) => path !== '');
  const bad = paths.find((path) => !/^\/[^*?#]*$/.test(path));
  if (bad !== undefined) {
    throw badValue(name, bad, 'paths such as /api/v1/push, or prefixes that end with a slash');
  }
  return paths;
}
