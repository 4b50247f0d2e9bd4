// Starts the broker that a client talks to: ours or Apache Kafka, open or with TLS and a login.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { reservePort, TestAuthority } from '@queen-ts/base/testing';
import { LIGHT_JVM, startKafka } from '@queen-ts/bench/apache-kafka';
import { BrokerProcess } from '@queen-ts/bench/broker-process';
import { listening } from '@queen-ts/bench/programs';
import type { Stage } from '@queen-ts/bench/stage';
import { MemberCluster } from '../../../e2e/cluster/harness/member-cluster.ts';
import { eventually } from '../../../support/eventually.ts';
import { signedToken } from '../../../support/signed-token.ts';

const SECRET = 'a-secret-for-kafka-clients-0123456789';
const DEFAULT_PARTITIONS = '3';

const SHORT_SESSIONS = {
  QUEEN_KAFKA_GROUP_HEARTBEAT_INTERVAL_MS: '1000',
  QUEEN_KAFKA_GROUP_SESSION_TIMEOUT_MS: '15000',
};

export interface Login {
  readonly mechanism: 'PLAIN' | 'OAUTHBEARER';
  readonly token: string;
  /** The file with the certificate of the authority. */
  readonly caFile: string;
}

/** A running broker. */
export interface Target {
  /** `host:port` of each node, with commas. */
  readonly address: string;
  readonly login?: Login;
}

/** `cluster` has three nodes with us, and one with Apache Kafka. `secure` is one node with TLS and a login. */
export type StartTarget = (stage: Stage, kind: 'single' | 'cluster' | 'secure') => Promise<Target>;

/** Starts three nodes. */
export async function startCluster(stage: Stage): Promise<Target & { cluster: MemberCluster }> {
  const ports = [await reservePort(), await reservePort(), await reservePort()];
  const environmentOf = Object.fromEntries(ports.map((port, i) => [i + 1, kafkaSettings(port)]));
  const cluster = await MemberCluster.found({
    size: ports.length,
    environment: SHORT_SESSIONS,
    environmentOf,
  });
  stage.defer(() => cluster.dispose());
  stage.nodes.push(...cluster.members.map((id) => cluster.member(id)));
  return { cluster, address: ports.map((port) => `127.0.0.1:${port}`).join() };
}

function kafkaSettings(port: number): Record<string, string> {
  return {
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: `127.0.0.1:${port}`,
    QUEEN_KAFKA_DEFAULT_PARTITIONS: DEFAULT_PARTITIONS,
    QUEEN_KAFKA_GROUP_JOIN_DELAY_MS: '0',
  };
}

export const startQueen: StartTarget = async (stage, kind) => {
  if (kind === 'cluster') return startCluster(stage);
  const port = await reservePort();
  const secrets = kind === 'secure' ? makeSecrets(stage) : undefined;
  const environment = {
    ...kafkaSettings(port),
    ...(secrets && {
      JWT_ENABLED: 'true',
      JWT_SECRET: SECRET,
      QUEEN_TLS_CERT: secrets.certFile,
      QUEEN_TLS_KEY: secrets.keyFile,
    }),
  };
  const dataDirectory = stage.folder();
  const node = new BrokerProcess({ port: await reservePort(), dataDirectory, environment });
  stage.nodes.push(node);
  // The health check of `start` does not speak TLS.
  await (secrets ? node.spawn() : node.start());
  await listening(node.child, port);
  // The port closes every connection until the node serves.
  if (secrets) await eventually('a TLS handshake', () => shakesHands(port, secrets.login));
  return { address: `127.0.0.1:${port}`, ...(secrets && { login: secrets.login }) };
};

export const startApacheKafka: StartTarget = async (stage, kind) => {
  // It would log every request that it refuses on purpose.
  const jvmFlags = [...LIGHT_JVM, '-Dorg.slf4j.simpleLogger.defaultLogLevel=off'];
  const settings = {
    'num.partitions': DEFAULT_PARTITIONS,
    'group.initial.rebalance.delay.ms': '0',
    // Otherwise a heartbeat's response depends on when an assignment is ready.
    'group.consumer.assignment.interval.ms': '0',
    'group.consumer.assignor.offload.enable': 'false',
  };
  if (kind !== 'secure') return startKafka(stage, { jvmFlags, settings });
  const { login, bothFile } = makeSecrets(stage);
  const port = await reservePort();
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  const security = {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': bothFile,
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': `${module} required user_user="${login.token}";`,
  };
  await startKafka(stage, { jvmFlags, securePort: port, settings: { ...settings, ...security } });
  return { address: `127.0.0.1:${port}`, login };
};

function makeSecrets(stage: Stage) {
  const [authority, folder] = [new TestAuthority(), stage.folder()];
  const { cert, key } = authority.issue();
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const iat = Math.floor(Date.now() / 1000);
  const token = signedToken(SECRET, { sub: 'user', role: 'admin', iat, exp: iat + 3600 });
  const login: Login = { mechanism: 'PLAIN', token, caFile: file('ca.pem', authority.cert) };
  const [certFile, keyFile] = [file('cert.pem', cert), file('key.pem', key)];
  return { login, certFile, keyFile, bothFile: file('both.pem', key + cert) };
}

async function shakesHands(port: number, { caFile }: Login): Promise<boolean> {
  const socket = connect({ host: '127.0.0.1', port, ca: readFileSync(caFile) });
  await once(socket, 'secureConnect').finally(() => socket.destroy());
  return true;
}
