// SASL on one connection: PLAIN with the token as password, or OAUTHBEARER. A client may log in again before its token
// expires (KIP-368), as the same subject and tenant.

import { BrokerError, DEFAULT_TENANT, ERRORS } from '@queen-ts/protocol';
import { ERROR } from '../wire/error-codes.ts';
import { failure } from './errors.ts';
import type { Failure } from './errors.ts';
import type { Host, Session } from './host.ts';

/** The mechanisms that we offer. */
export const MECHANISMS: readonly string[] = ['PLAIN', 'OAUTHBEARER'];

/** Longer than the HTTP port accepts in a header. */
const MESSAGE_BYTES_MAX = 64 * 1024;

const FORMATS: Readonly<Record<string, string>> = {
  PLAIN: 'send a user name, and the token as the password',
  OAUTHBEARER: 'send the token as "auth=Bearer <token>" (RFC 7628)',
};

/** The state of a connection's login. */
export class Login {
  /** Undefined until the client has logged in, if it must. */
  session: Session | undefined;
  /** After version 0 of the handshake, the next frame is a SASL message without a Kafka header. */
  expectsBareMessage = false;
  /** Whether a token is being verified, which may take as long as a fetch of the JWKS. */
  isVerifying = false;
  readonly #host: Pick<Host, 'anonymous' | 'logIn'>;
  #mechanism: string | undefined;

  constructor(host: Pick<Host, 'anonymous' | 'logIn'>) {
    this.#host = host;
    this.session = host.anonymous;
  }

  /** Selects the mechanism. */
  handshake(mechanism: string, version: number): Failure | undefined {
    if (this.#host.anonymous !== undefined) {
      const message = 'the client asks for SASL, but authentication is off (JWT_ENABLED)';
      return failure(ERROR.ILLEGAL_SASL_STATE, message);
    }
    if (!MECHANISMS.includes(mechanism)) {
      const message = `the SASL mechanism must be ${MECHANISMS.join(' or ')}`;
      return failure(ERROR.UNSUPPORTED_SASL_MECHANISM, message);
    }
    this.#mechanism = mechanism;
    this.expectsBareMessage = version === 0;
    return undefined;
  }

  /** Verifies the client's message. Rejects with BrokerError if the token cannot be checked now. */
  async authenticate(message: Uint8Array): Promise<Failure | undefined> {
    const mechanism = this.#mechanism;
    this.#mechanism = undefined;
    this.expectsBareMessage = false;
    if (mechanism === undefined) {
      return failure(ERROR.ILLEGAL_SASL_STATE, 'send SaslHandshake before SaslAuthenticate');
    }
    const token = tokenIn(mechanism, message);
    if (token === undefined)
      return refused(`malformed ${mechanism} message: ${FORMATS[mechanism]}`);
    this.isVerifying = true;
    try {
      return this.#adopt(await this.#host.logIn(token));
    } catch (error) {
      // Clients give up on 58, so it must not report a passing problem.
      if (!(error instanceof BrokerError) || ERRORS[error.code].retryable) throw error;
      return refused(error.message);
    } finally {
      this.isVerifying = false;
    }
  }

  #adopt(session: Session): Failure | undefined {
    const old = this.session ?? session;
    const tenantOf = ({ access }: Session): string => access?.tenant ?? DEFAULT_TENANT;
    if (old.subject !== session.subject || tenantOf(old) !== tenantOf(session)) {
      return refused('a connection cannot change its subject or tenant: open a new one');
    }
    this.session = session;
    return undefined;
  }
}

function refused(message: string): Failure {
  return failure(ERROR.SASL_AUTHENTICATION_FAILED, message);
}

/** The user name and the authorization id are not checked: only the token says who the caller is. */
function tokenIn(mechanism: string, message: Uint8Array): string | undefined {
  if (message.length > MESSAGE_BYTES_MAX) return undefined;
  const text = Buffer.from(message).toString();
  if (mechanism === 'PLAIN') {
    const parts = text.split('\0');
    return parts.length === 3 && parts[2] !== '' ? parts[2] : undefined;
  }
  const auth = text.split('\u0001').find((pair) => pair.startsWith('auth='));
  return /^auth=bearer +(\S+)$/i.exec(auth ?? '')?.[1];
}
