// One site of a test: a node or three, which are started as a source or as the standby of another site.

import { setTimeout as pause } from 'node:timers/promises';
import type { BrokerSetup, Environment } from '@queen-ts/bench/broker-process';
import type { LinkStatus } from '@queen-ts/client';
import { onTestFinished } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { expectJson } from '../../../support/http-client.ts';
import type { ToolRun } from '../../../support/run-tool.ts';
import { cli } from '../backup/operator.ts';
import { logStatus } from '../harness/log-start.ts';
import { MemberProcess } from '../harness/member-process.ts';
import { findPlaces, memberSettings } from '../harness/places.ts';

const REPEAT_MS = 500;
const TOKEN = 'a-link-token-of-a-test';
const DIE_AT_STEP = new URL('die-at-step.ts', import.meta.url).href;

/** How long a test waits for a site. */
export const WAIT_MS = 60_000;

/** A node that can be told to die at a step. */
export class SiteNode extends MemberProcess {
  async link(): Promise<LinkStatus> {
    return expectJson(await this.client.request('GET', '/api/v1/system/link'), 200);
  }

  /** Resolves with the first status that is as wanted. */
  until(what: string, isWanted: (link: LinkStatus) => boolean | undefined): Promise<LinkStatus> {
    const attempt = async (): Promise<LinkStatus> => {
      const link = await this.link().catch(String);
      if (typeof link !== 'string' && isWanted(link) === true) return link;
      throw new Error(`${JSON.stringify(link)}\n${this.log.slice(-4000)}`);
    };
    return eventually(`node ${this.id}: ${what}`, attempt, WAIT_MS);
  }

  async restart(overrides?: Environment): Promise<void> {
    await this.kill();
    await this.start(overrides);
  }

  protected override program(): Pick<BrokerSetup, 'entry' | 'preload'> {
    return { ...super.program(), preload: DIE_AT_STEP };
  }
}

/** Its nodes are removed when the test ends. */
export class Site {
  readonly nodes: readonly [SiteNode, ...SiteNode[]];

  private constructor(nodes: readonly SiteNode[]) {
    this.nodes = nodes as Site['nodes'];
    onTestFinished(() => this.wipe());
  }

  /** A site whose nodes are not started. */
  static async plan(size: number, more: Environment = {}): Promise<Site> {
    const places = await findPlaces(size);
    const nodes = places.map((place) => {
      const member = size === 1 ? {} : memberSettings(place, places);
      const environment = { ...member, QUEEN_LINK_TOKEN: TOKEN, ...more };
      return new SiteNode({ id: place.id, httpPort: place.httpPort, environment });
    });
    return new Site(nodes);
  }

  /** A running source, and its standby. */
  static async pair(size: number, more: Environment = {}): Promise<[Site, Site]> {
    const [source, standby] = [await Site.plan(size, more), await Site.plan(size, more)];
    await source.start();
    await standby.follow(source).start();
    return [source, standby];
  }

  get urls(): string[] {
    return this.nodes.map(({ url }) => url);
  }

  /** Gives the nodes the settings of a standby. */
  follow(source: Site, more: Environment = {}): this {
    for (const node of this.nodes) {
      node.settings = {
        QUEEN_LINK_STANDBY: 'true',
        QUEEN_LINK_SOURCE: source.urls.join(','),
        QUEEN_LINK_SOURCE_TOKEN: TOKEN,
        ...more,
      };
    }
    return this;
  }

  /** Starts the nodes that are down. */
  async revive(): Promise<void> {
    await Promise.all(this.nodes.filter((it) => !it.isRunning).map((it) => it.start()));
  }

  /** Also waits until all are healthy. */
  async start(): Promise<void> {
    await this.revive();
    await Promise.all(this.nodes.map((it) => it.healthy()));
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((it) => it.kill()));
  }

  async wipe(): Promise<void> {
    await Promise.all(this.nodes.map((it) => it.dispose()));
  }

  leader(): Promise<SiteNode> {
    const attempt = async (): Promise<SiteNode | undefined> => {
      for (const node of this.nodes) if (node.isRunning && (await node.link()).leader) return node;
      return undefined;
    };
    return eventually('a leader', attempt, WAIT_MS);
  }

  /** Waits until the running nodes have what the source has applied by now. */
  async caughtUp(source: Site): Promise<void> {
    const { appliedIndex } = await logStatus(await source.leader());
    for (const node of this.nodes.filter((it) => it.isRunning))
      await node.until('caught up', (it) => (it.follower?.scanned ?? 0) >= appliedIndex);
  }

  /** Runs `queen-ts standby` with this site's URLs. */
  command(name: string, ...args: string[]): Promise<ToolRun> {
    return cli('standby', name, '--yes', '--url', this.urls.join(','), ...args);
  }
}

/** Repeats a command until it succeeds, as its messages say to. */
export function repeated(run: () => Promise<ToolRun>): Promise<string> {
  const attempt = async (): Promise<string> => {
    const { code, stdout, stderr } = await run();
    if (code === 0) return stdout;
    await pause(REPEAT_MS);
    throw new Error(stderr);
  };
  return eventually('a command to succeed', attempt, WAIT_MS);
}
