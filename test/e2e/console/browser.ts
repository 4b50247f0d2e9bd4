// A headless Chromium for the console's tests. A page fails its test if it throws, violates the
// Content-Security-Policy, opens an alert or sends a request to another origin.

import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';

/** Far beyond what any step takes on a quiet machine. */
export const WAIT_MS = 60_000;

/** The headless shell builds no browser window around each page, which saves CPU time. */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];

/** How to open a page. */
export interface Visit extends BrowserContextOptions {
  /** Stored as if the person had signed in with it. */
  readonly token?: string | undefined;
}

/** Starts the Chromium on `PATH`; throws if there is none. */
export function launchBrowser(...flags: string[]): Promise<Browser> {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const paths = NAMES.flatMap((name) => folders.map((folder) => join(folder, name)));
  const executablePath = paths.find(isExecutable);
  if (executablePath === undefined) {
    throw new Error(`the console's tests need one of ${NAMES.join(', ')} on PATH`);
  }
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', ...flags] });
}

/** Opens `url` in a new profile, which is closed and checked when the test ends. */
export async function visit(browser: Browser, url: string, options: Visit = {}): Promise<Page> {
  const { token, ...rest } = options;
  const context = await browser.newContext({ reducedMotion: 'reduce', ...rest });
  context.setDefaultTimeout(WAIT_MS);
  const problems: string[] = [];
  onTestFinished(async () => {
    await context.close();
    expect(problems).toEqual([]);
  });
  if (token !== undefined) {
    await context.addInitScript(`sessionStorage.setItem('queen-token', ${JSON.stringify(token)})`);
  }
  await context.addInitScript(
    `addEventListener('securitypolicyviolation', (event) => console.error('CSP', event.violatedDirective))`,
  );
  const page = await context.newPage();
  page.on('pageerror', (error) => problems.push(`page error: ${error.message}`));
  page.on('dialog', (dialog) => {
    problems.push(`a script opened a dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('console', (message) => {
    // The browser logs every 4xx and 5xx response, which the console handles.
    const isResponse = message.text().startsWith('Failed to load resource');
    if (message.type() === 'error' && !isResponse) problems.push(message.text());
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(request.url());
  });
  await page.goto(url);
  return page;
}

/** Waits until the text of `locator` contains or matches `expected`. */
export async function expectText(locator: Locator, expected: string | RegExp): Promise<void> {
  const text = async () => (await locator.allInnerTexts()).join('\n').replaceAll(/\s+/g, ' ');
  const matches = async () => {
    const shown = await text();
    if (typeof expected === 'string' ? shown.includes(expected) : expected.test(shown)) return true;
    throw new Error(`the page has: ${shown.slice(0, 2000)}`);
  };
  await expect
    .poll(matches, { timeout: WAIT_MS, interval: 100, message: String(expected) })
    .toBe(true);
}

/** The body rows of the table with this label. */
export function rowsOf(page: Page, table: string): Locator {
  return page.getByRole('table', { name: table, exact: true }).locator('tbody tr');
}

/** The card with this title. */
export function card(page: Page, name: string): Locator {
  return page.getByRole('region', { name, exact: true });
}

/** The key figure with this label. */
export function stat(page: Page, name: string): Locator {
  return page.getByRole('group', { name, exact: true }).locator('dd');
}

/** The button with this label. */
export function button(within: Page | Locator, name: string): Locator {
  return within.getByRole('button', { name, exact: true });
}

/** The link with this text. */
export function link(within: Page | Locator, name: string): Locator {
  return within.getByRole('link', { name, exact: true });
}

/** Clicks the button `name`, and returns the dialog that it opens. */
export async function openDialog(page: Page, name: string, within: Locator | Page = page) {
  await button(within, name).click();
  return page.locator('dialog:not(.drawer)');
}

/** Confirms `dialog`, and waits for the notification that says `result`. */
export async function confirm(dialog: Locator, verb: string, result: string | RegExp) {
  await button(dialog, verb).click();
  await expectText(dialog.page().getByRole('log'), result);
  await dialog.waitFor({ state: 'detached' });
}

/** Holds back the page's requests whose address matches, until the result is called. */
export async function holdRequests(page: Page, pattern: RegExp): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route(pattern, (route) => promise.then(() => route.continue()));
  return resolve;
}

/** Goes to a view without loading the page again. */
export async function goTo(page: Page, address: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(address)}`);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
