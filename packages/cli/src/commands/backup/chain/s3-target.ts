// A prefix in an S3 bucket as the target of a continuous backup (ADR 0080). Every file is one PUT, so a killed command leaves no
// unfinished multipart upload. Import this module lazily: it loads the AWS SDK.

import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  NoSuchKey,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import type { S3ClientConfig, S3ServiceException } from '@aws-sdk/client-s3';
import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, EXIT } from '../../../conventions/exit.ts';
import type { CliContext } from '../../../host.ts';
import { AccessEnded } from './target.ts';
import type { BackupTarget } from './target.ts';

/** S3 asks its clients to retry 500 and 503 with growing pauses. The SDK's own retries would not cover the download of a body. */
const RETRY_PAUSES_MS = [100, 400, 1600, 3200];

const TIMEOUT_MS = 120_000;
const EXPIRED_CODES = new Set(['ExpiredToken', 'TokenRefreshRequired']);

type Request<T> = (client: S3Client, options: { abortSignal: AbortSignal }) => Promise<T>;
type Failure = Error & Partial<Pick<S3ServiceException, '$metadata'>> & { code?: string };

/** Opens `s3://bucket/prefix`, with the variables and credentials of the AWS tools. */
export function s3Target(url: string, env: CliContext['env']): BackupTarget {
  const [Bucket = '', ...path] = url.slice('s3://'.length).split('/');
  if (Bucket === '') throw new CliError(`${url} names no bucket: use s3://bucket/prefix`);
  const Prefix = path
    .filter((it) => it !== '')
    .map((it) => `${it}/`)
    .join('');
  const connection = new Connection(configOf(env));
  return {
    name: url,
    async list() {
      const sizes = new Map<string, number>();
      let token: string | undefined;
      do {
        const command = new ListObjectsV2Command({ Bucket, Prefix, ContinuationToken: token });
        const page = await connection.run(url, (client, options) => client.send(command, options));
        // The copy frees the page's XML, which a slice would keep in memory.
        for (const { Key, Size } of page.Contents ?? [])
          sizes.set(Buffer.from(Key!.slice(Prefix.length)).toString(), Size ?? 0);
        token = page.NextContinuationToken;
      } while (token);
      return sizes;
    },
    read: (name) =>
      connection.run(`${url}/${name}`, async (client, options) => {
        try {
          const { Body } = await client.send(
            new GetObjectCommand({ Bucket, Key: Prefix + name }),
            options,
          );
          const chunks: Uint8Array[] = [];
          for await (const chunk of Body as AsyncIterable<Uint8Array>) chunks.push(chunk);
          return Buffer.concat(chunks);
        } catch (error) {
          if (error instanceof NoSuchKey) return undefined;
          throw error;
        }
      }),
    async write(name, Body) {
      const ContentMD5 = createHash('md5').update(Body).digest('base64');
      const command = new PutObjectCommand({ Bucket, Key: Prefix + name, Body, ContentMD5 });
      await connection.run(`${url}/${name}`, (client, options) => client.send(command, options));
    },
    async remove(name) {
      const command = new DeleteObjectCommand({ Bucket, Key: Prefix + name });
      await connection.run(`${url}/${name}`, (client, options) =>
        client.send(command, options).catch((error: Error) => {
          if (error.name !== 'NoSuchKey') throw error;
        }),
      );
    },
  };
}

function configOf(env: CliContext['env']): S3ClientConfig & { ignoreCache: boolean } {
  const variable = (...names: string[]): string | undefined =>
    names.map((name) => env[`AWS_${name}`]?.trim()).find(Boolean);
  const [accessKeyId, secretAccessKey, sessionToken] = [
    variable('ACCESS_KEY_ID'),
    variable('SECRET_ACCESS_KEY'),
    variable('SESSION_TOKEN'),
  ];
  const endpoint = variable('ENDPOINT_URL_S3', 'ENDPOINT_URL')?.replace(
    /^(?!\w+:\/\/)/,
    'https://',
  );
  if (endpoint !== undefined && !(/^https?:/.test(endpoint) && URL.canParse(endpoint)))
    throw new CliError(`the AWS_ variables are not valid: ${endpoint} is not an HTTP URL`);
  const style = variable('S3_ADDRESSING_STYLE') ?? 'auto';
  if (!['auto', 'path', 'virtual'].includes(style))
    throw new CliError('AWS_S3_ADDRESSING_STYLE must be auto, path or virtual');
  return {
    region: variable('REGION', 'DEFAULT_REGION') ?? 'us-east-1',
    ...(endpoint && { endpoint }),
    ...(accessKeyId &&
      secretAccessKey && {
        credentials: { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) },
      }),
    forcePathStyle: style === 'auto' ? endpoint !== undefined : style === 'path',
    // Content-MD5 satisfies Object Lock. Several other stores refuse the SDK's default, a CRC-32.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    maxAttempts: 1,
    // Another program may renew the credentials in the profile's file.
    ignoreCache: true,
  };
}

/** A client with timeouts, retries, and new credentials when the store says that they have expired. */
class Connection {
  readonly #config: S3ClientConfig;
  #client: S3Client;

  constructor(config: S3ClientConfig) {
    this.#config = config;
    this.#client = new S3Client(config);
  }

  async run<T>(what: string, request: Request<T>): Promise<T> {
    let isRenewed = false;
    for (let attempt = 0; ; attempt += 1) {
      const client = this.#client;
      try {
        return await timed(client, request);
      } catch (caught) {
        const error = caught as Failure;
        const pauseMs = RETRY_PAUSES_MS[attempt];
        if (EXPIRED_CODES.has(error.name) && !isRenewed) {
          this.#renew(what, client);
          isRenewed = true;
        } else if (pauseMs === undefined || !(mayPass(error) || isOfWrongClock(error)))
          throw failureOf(what, error);
        else await delay(pauseMs * (0.5 + Math.random()));
      }
    }
  }

  #renew(what: string, expired: S3Client): void {
    if (this.#config.credentials !== undefined)
      throw new AccessEnded(
        `${what}: AWS_SESSION_TOKEN has expired: start the command with a new one, or use a role or a profile`,
      );
    if (expired === this.#client) this.#client = new S3Client(this.#config);
  }
}

/** The signal does not reach a request for credentials, so the deadline also rejects by itself. */
function timed<T>(client: S3Client, request: Request<T>): Promise<T> {
  const late = new AbortController();
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new DOMException(`no response within ${TIMEOUT_MS / 1000} s`, 'TimeoutError'));
      late.abort();
    }, TIMEOUT_MS);
    void request(client, { abortSignal: late.signal })
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}

function mayPass({ name, $metadata }: Failure): boolean {
  const status = $metadata?.httpStatusCode ?? 0;
  if (name === 'CredentialsProviderError') return false;
  return status < 300 || status >= 500 || status === 429 || name === 'RequestTimeout';
}

/** The SDK has taken the store's time from such a response, and signs the next request with it. */
function isOfWrongClock({ name, $metadata }: Failure): boolean {
  return name === 'RequestTimeTooSkewed' || 'clockSkewCorrected' in ($metadata ?? {});
}

function failureOf(what: string, error: Failure): CliError {
  const { name, message, code } = error;
  if (name === 'CredentialsProviderError')
    return new CliError(
      `S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a role or a profile (${message})`,
    );
  if (mayPass(error))
    return new CliError(
      `${what}: ${message || code}: check the network and AWS_ENDPOINT_URL`,
      EXIT.BROKER,
    );
  return new CliError(
    `${what}: ${name}: ${message} (check the bucket, AWS_REGION and the credentials)`,
  );
}
