// Scenarios in which a container fails or is replaced while clients push, pop and ack.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { LAST_RELEASE } from '../../upgrade/releases.ts';
import { docker, releasedImage } from './docker.ts';
import { pushSome, underLoad } from './load.ts';
import { NODES } from './project.ts';
import type { Project } from './project.ts';

/** Takes a node away, and resolves with the function that brings it back. */
type Fault = (node: number, containerId: string) => Promise<() => Promise<unknown>>;

/** The leader goes away, the other two must serve meanwhile, and the old leader must catch up. */
async function withoutLeader(project: Project, fault: Fault): Promise<string> {
  await project.start();
  return underLoad(project, async () => {
    const leader = await project.leader();
    const heal = await fault(leader, (await project.inspect(leader)).Id);
    await pushSome(project, othersThan(leader));
    await heal();
  });
}

/** SIGKILL, and a new container on the old volume. */
export function kill(project: Project): Promise<string> {
  return withoutLeader(project, async (node, id) => {
    await docker('kill', id);
    return () => project.compose('up', '-d', '--force-recreate', `queen-${node}`);
  });
}

/** SIGTERM must reach the node, which exits with 0 within the grace period. */
export function stop(project: Project): Promise<string> {
  return withoutLeader(project, async (node) => {
    await project.compose('stop', `queen-${node}`);
    assert.equal((await project.inspect(node)).State.ExitCode, 0);
    return () => project.compose('start', `queen-${node}`);
  });
}

/** The leader wakes up after another one was elected. */
export function pause(project: Project): Promise<string> {
  return withoutLeader(project, async (_, id) => {
    await docker('pause', id);
    return () => docker('unpause', id);
  });
}

/** The leader keeps running without a network, and its open connections get no reset. */
export function cutNetwork(project: Project): Promise<string> {
  const network = `${project.name}_default`;
  return withoutLeader(project, async (node, id) => {
    await docker('network', 'disconnect', network, id);
    return () => docker('network', 'connect', '--alias', `queen-${node}`, network, id);
  });
}

/** The empty node must be refused until `cluster replace` has made it a member again. */
export function loseVolume(project: Project): Promise<string> {
  return withoutLeader(project, async (node) => {
    await project.destroy(node);
    return async () => {
      await project.compose('up', '-d');
      await project.until('the empty node to be refused', async () =>
        (await project.get(node, '/health'))?.text.includes('identity_refused'),
      );
      await project.cli(othersThan(node)[0]!, 'cluster', 'replace', String(node), '--yes');
    };
  });
}

/** One node after the other gets the new image, on the old volumes and with the token of an old `.env`. */
export async function upgrade(project: Project): Promise<string> {
  const env = `QUEEN_RAFT_TOKEN=${randomBytes(32).toString('hex')}\n`;
  await project.start({ env, image: await releasedImage() });
  const status = async (): Promise<{ clusterVersion?: number; supportedVersion?: number }> =>
    JSON.parse((await project.get(1, '/api/v1/raft/status'))?.text ?? '{}');
  const before = (await status()).clusterVersion;
  await project.configure({ env });
  const checked = await underLoad(project, async () => {
    for (const node of NODES) {
      await project.compose('up', '-d', `queen-${node}`);
      await project.ready();
      await pushSome(project, [node]);
    }
  });
  const after = await project.until('the newest cluster version', async () => {
    const { clusterVersion, supportedVersion } = await status();
    return clusterVersion === supportedVersion && clusterVersion;
  });
  for (const node of NODES) await project.cli(node, '--version');
  return `from ${LAST_RELEASE}, cluster version ${before} to ${after}, ${checked}`;
}

function othersThan(node: number): number[] {
  return NODES.filter((other) => other !== node);
}
