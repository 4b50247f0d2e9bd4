// Secrets given as files, as Docker and Kubernetes mount them: `NAME_FILE` stands for `NAME`. A message
// shows neither contents nor path, which may be the secret itself by mistake.

import { readFileSync } from 'node:fs';
import { ConfigError } from './config-error.ts';
import { readPath, readText } from './environment.ts';
import type { Environment } from './environment.ts';

/** The variables that this file reads. */
export const SECRET_FILE_VARIABLES: readonly string[] = [
  'QUEEN_RAFT_TOKEN_FILE',
  'QUEEN_LINK_TOKEN_FILE',
  'QUEEN_LINK_SOURCE_TOKEN_FILE',
  'QUEEN_ENCRYPTION_KEY_FILE',
  'QUEEN_ENCRYPTION_READ_KEYS_FILE',
  'QUEEN_METRICS_TOKEN_FILE',
  'JWT_SECRET_FILE',
  'JWT_PUBLIC_KEY_FILE',
];

/** Returns the environment with each secret that is given as a file filled in. Throws ConfigError. */
export function withSecretFiles(environment: Environment): Environment {
  const secrets: Record<string, string> = {};
  for (const variable of SECRET_FILE_VARIABLES) {
    const name = variable.slice(0, -'_FILE'.length);
    const path = readPath(environment, variable);
    if (path === undefined) continue;
    if (readText(environment, name) !== undefined) {
      throw new ConfigError(`${name} and ${variable} are both set: unset one of them`);
    }
    secrets[name] = readSecret(variable, path);
  }
  return Object.keys(secrets).length === 0 ? environment : { ...environment, ...secrets };
}

function readSecret(variable: string, path: string): string {
  let text: string;
  try {
    text = readFileSync(path, 'utf8').trim();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new ConfigError(
      `cannot read ${variable} (${code}): set it to the path of a file that this user can read`,
    );
  }
  if (text === '') throw new ConfigError(`${variable} names an empty file: put the secret into it`);
  return text;
}
