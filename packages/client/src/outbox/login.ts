// Obeys `channel_binding` and `require_auth`. On its own, `pg` logs in by any method that the server asks for.

import { invalidArgument } from '../errors.ts';

const SCRAM = 'scram-sha-256';
const METHODS = ['password', 'md5', 'gss', 'sspi', SCRAM, 'oauth', 'none'];

/** The method that each message of the server asks for. */
const REQUESTS = new Map([
  ['authenticationCleartextPassword', 'password'],
  ['authenticationMD5Password', 'md5'],
  ['authenticationSASL', SCRAM],
]);

/** How a connection may log in. */
export interface LoginRules {
  readonly methods: readonly string[];
  readonly binding: string | undefined;
}

/** What the check uses of a `pg.Client`. */
export interface LoginClient {
  readonly ssl: unknown;
  /** `pg` has it from 8.14. */
  enableChannelBinding?: boolean;
  readonly connection: {
    readonly stream: { destroy(): void };
    on(event: 'message', listener: (it: { name: string; mechanisms?: string[] }) => void): void;
  };
  connect(): Promise<unknown>;
}

/** Undefined if any login will do. Throws `invalid_argument`. */
export function loginRulesOf(
  setting: (name: string) => string | undefined,
): LoginRules | undefined {
  const [binding, list] = [setting('channel_binding'), setting('require_auth')];
  if (list === undefined) return binding === undefined ? undefined : { methods: METHODS, binding };
  const prefix = list.startsWith('!') ? '!' : '';
  const items = list.split(',');
  if (!items.every((item) => METHODS.some((it) => item === prefix + it)))
    throw invalidArgument(
      `require_auth must list some of ${METHODS.join(', ')}, all with "!" or all without`,
    );
  return { methods: METHODS.filter((it) => items.includes(prefix + it) === !prefix), binding };
}

/** Connects. If the server asks for a login that the rules forbid, it gets no password. */
export async function logIn(client: LoginClient, { methods, binding }: LoginRules): Promise<void> {
  if (client.enableChannelBinding === undefined && binding === 'require')
    throw new Error('channel_binding=require needs pg 8.14 or later: run "npm install pg@latest"');
  if (binding !== undefined) client.enableChannelBinding = binding !== 'disable' && !!client.ssl;
  const problemOf = (method: string, canBind: boolean): string | undefined => {
    const login = `the server's login method is "${method}"`;
    if (!methods.includes(method)) return `${login}, which require_auth does not allow`;
    if (binding !== 'require' || canBind) return undefined;
    return `${login} without channel binding, but channel_binding=require needs ${SCRAM} over TLS`;
  };
  // It stays until the server has asked for a login, and with SCRAM until it has proved that it knows the password.
  let unfinished = problemOf('none', false);
  let refusal: string | undefined;
  client.connection.on('message', ({ name, mechanisms }) => {
    if (name === 'authenticationSASLFinal') unfinished = undefined;
    const method = REQUESTS.get(name);
    if (method === undefined) return;
    unfinished = method === SCRAM ? 'the server has not finished the login' : undefined;
    refusal ??= problemOf(method, !!client.ssl && !!mechanisms?.includes('SCRAM-SHA-256-PLUS'));
    // `pg` sees the message next, and can then no longer respond.
    if (refusal !== undefined) client.connection.stream.destroy();
  });
  await client.connect().catch((error: unknown) => {
    if (refusal === undefined) throw error;
  });
  const problem = refusal ?? unfinished;
  if (problem !== undefined) throw new Error(problem);
}
