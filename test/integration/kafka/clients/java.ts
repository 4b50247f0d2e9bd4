// Runs Apache Kafka's own programs, and ours that use its Java client.

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { javaCommand, kafkaClassPath, LIGHT_JVM } from '@queen-ts/bench/apache-kafka';
import { installed } from '@queen-ts/bench/downloads';
import { findProgram } from '@queen-ts/bench/programs';
import type { Stage } from '@queen-ts/bench/stage';
import { Program } from './program.ts';
import type { Command } from './program.ts';
import type { Target } from './targets.ts';

const SOURCES = join(import.meta.dirname, 'programs/java');
const SECURITY = 'org.apache.kafka.common.security';

/** Starts a class of `org.apache.kafka.tools`. `line` has its arguments, with spaces between them. */
export function startTool(stage: Stage, name: string, address: string, line: string): Program {
  const args = ['--bootstrap-server', address, ...line.split(' ')];
  const mainClass = `org.apache.kafka.tools.${name}`;
  return new Program(stage, javaCommand(mainClass, args, { jvmFlags: LIGHT_JVM }));
}

/** The command for a class in `programs/java`, which the first call compiles. */
export function ownClass(name: string, args: string[], jvmFlags: string[] = []): Command {
  const sources = readdirSync(SOURCES);
  const javac = findProgram('javac', 'QUEEN_TEST_JAVAC');
  const classes = installed(
    'kafka-java',
    sources.map((it) => join(SOURCES, it)),
    [[javac, '-proc:none', '-d', '.', '-cp', kafkaClassPath(), ...sources]],
  );
  return javaCommand(name, args, { jvmFlags: [...LIGHT_JVM, ...jvmFlags], classes: [classes] });
}

/** What a Java client needs to reach a target. */
export function javaAccess(stage: Stage, { address, login }: Target) {
  const settings: Record<string, string> = { 'bootstrap.servers': address };
  if (login === undefined) return { settings, jvmFlags: [] };
  const tokenFile = join(stage.folder(), 'token');
  writeFileSync(tokenFile, login.token);
  const tokenUrl = pathToFileURL(tokenFile).href;
  const byMechanism = {
    PLAIN: {
      'sasl.jaas.config': `${SECURITY}.plain.PlainLoginModule required username="user" password="${login.token}";`,
    },
    OAUTHBEARER: {
      'sasl.jaas.config': `${SECURITY}.oauthbearer.OAuthBearerLoginModule required;`,
      'sasl.login.callback.handler.class': `${SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler`,
      'sasl.oauthbearer.token.endpoint.url': tokenUrl,
    },
  };
  Object.assign(settings, byMechanism[login.mechanism], {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': login.mechanism,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': login.caFile,
  });
  return { settings, jvmFlags: [`-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${tokenUrl}`] };
}
