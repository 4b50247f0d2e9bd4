// Fetches Apache Kafka's jars with Maven, and runs its tools and its broker on loopback.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { reservePort } from '@queen-ts/base/testing';
import type { Stage } from '../../runner/stage.ts';
import { installed } from '../downloads.ts';
import { findProgram, listening } from '../programs.ts';
import type { PeerServer } from '../programs.ts';

/** Flags that make a JVM start fast and stay small. They also make it slow, so benchmarks do not use them. */
export const LIGHT_JVM: readonly string[] = [
  '-Xmx512m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
];

/** How to run a JVM. */
export interface JavaOptions {
  readonly jvmFlags?: readonly string[];
  /** Folders with further classes. */
  readonly classes?: readonly string[];
}

/** How to run the broker. */
export interface KafkaOptions extends JavaOptions {
  /** Whether it syncs every write before it responds, as we do. By default Kafka leaves that to the kernel. */
  readonly syncsEveryWrite?: boolean;
  /** Further lines of `server.properties`, which replace ours. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The port of a second listener, `SASL_SSL`, which `settings` must configure. */
  readonly securePort?: number;
}

/** A running broker. */
export interface KafkaServer extends PeerServer {
  /** `host:port`, for `bootstrap.servers`. */
  readonly address: string;
}

/** The class path of the jars in `pom.xml`. The first call downloads them. Throws NotInstalled without Maven. */
export function kafkaClassPath(): string {
  const fetch = '-B -q dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=jars';
  const folder = installed(
    'kafka-jars',
    [join(import.meta.dirname, 'pom.xml')],
    [[findProgram('mvn', 'QUEEN_BENCH_MAVEN'), ...fetch.split(' ')]],
  );
  return join(folder, 'jars', '*');
}

/**
 * The program and the arguments that run a class with Kafka's jars. It logs errors only, to the standard error.
 * Throws NotInstalled without Java.
 */
export function javaCommand(
  mainClass: string,
  args: readonly string[],
  { jvmFlags = [], classes = [] }: JavaOptions = {},
): [program: string, args: string[]] {
  const java = findProgram('java', 'QUEEN_BENCH_JAVA');
  const classPath = [kafkaClassPath(), ...classes].join(delimiter);
  const logLevel = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';
  return [java, [logLevel, ...jvmFlags, '-cp', classPath, mainClass, ...args]];
}

/** Writes a Java properties file into a new folder and returns its path. */
export function propertiesFile(stage: Stage, values: Readonly<Record<string, string>>): string {
  const file = join(stage.folder(), 'settings.properties');
  const lines = Object.entries(values).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(file, lines.join(''));
  return file;
}

/** Starts one node that is broker and controller, on an empty directory. */
export async function startKafka(stage: Stage, options: KafkaOptions = {}): Promise<KafkaServer> {
  const port = await reservePort();
  const [address, controller] = [`127.0.0.1:${port}`, `127.0.0.1:${await reservePort()}`];
  const secure = options.securePort && `,SASL_SSL://127.0.0.1:${options.securePort}`;
  const listeners = `PLAINTEXT://${address}${secure ?? ''}`;
  const file = propertiesFile(stage, {
    'process.roles': 'broker,controller',
    'node.id': '1',
    listeners: `${listeners},CONTROLLER://${controller}`,
    'advertised.listeners': listeners,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@${controller}`,
    'log.dirs': stage.folder(),
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.num.partitions': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    ...(options.syncsEveryWrite && { 'log.flush.interval.messages': '1' }),
    ...options.settings,
  });
  const format = ['format', '-c', file, `--cluster-id=${randomBytes(16).toString('base64url')}`];
  await promisify(execFile)(
    ...javaCommand('kafka.tools.StorageTool', format, { jvmFlags: LIGHT_JVM }),
  );
  const child = stage.spawn(...javaCommand('kafka.Kafka', [file], options));
  return { ...(await listening(child, port)), address };
}
