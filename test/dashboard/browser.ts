/** Drives Chromium for the tests and the measurement of the dashboard. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

type Test = { teardown(callback: () => unknown): void };

/** Leads to 127.0.0.1, but is no secure context for the browser, like an orderer in a network. */
export const insecureHost = 'orderer.test';

function findChromium(): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const candidates = ['chromium', 'chromium-browser', 'google-chrome'].flatMap((name) =>
    folders.map((folder) => join(folder, name)),
  );
  return process.env['VERBATIM_CHROMIUM'] || candidates.find((file) => existsSync(file));
}

export function skipReason(): string | false {
  return (
    findChromium() === undefined && 'Chromium was not found: install it, or set VERBATIM_CHROMIUM'
  );
}

export function launchBrowser(): Promise<Browser> {
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--disable-background-networking',
    '--disable-component-update',
    '--no-proxy-server',
    // No other name is resolved, so that the browser reaches nothing but loopback.
    `--host-resolver-rules=MAP ${insecureHost} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`,
  ];
  return chromium.launch({ executablePath: findChromium() ?? '', args });
}

export type Tab = {
  readonly page: Page;
  /** Exceptions of scripts, and violations of the Content-Security-Policy. */
  readonly errors: string[];
};

/** Returns a function that opens tabs with empty storage. The browser starts with the first one. */
export function createTabOpener(file: Test) {
  let browser: Promise<Browser> | undefined;
  file.teardown(async () => (await browser)?.close());
  return async (t: Test, options: BrowserContextOptions = {}): Promise<Tab> => {
    browser ??= launchBrowser();
    const context = await (await browser).newContext(options);
    t.teardown(() => context.close());
    const page = await context.newPage();
    const errors: string[] = [];
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (message) => {
      const isStatus = message.text().startsWith('Failed to load resource');
      if (message.type() === 'error' && !isStatus) errors.push(message.text());
    });
    return { page, errors };
  };
}

/** Resolves when the page shows this text. */
export const see = (page: Page, text: string | RegExp, within = 'body'): Promise<void> =>
  page.locator(within).getByText(text).first().waitFor();

export async function search(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox').fill(text);
  await page.keyboard.press('Enter');
}

/** Runs the verification, and returns its verdict and the state of each step. */
export async function verify(page: Page, genesisHash: string) {
  await page.getByLabel('Genesis hash from').fill(genesisHash);
  await page.getByRole('button', { name: 'Verify' }).click();
  const verdict = await page.locator('#verdict .notice').textContent();
  const states = await page.evaluate<Record<string, string>>(
    "Object.fromEntries([...document.querySelectorAll('[data-step]')].map(({ dataset }) => [dataset.step, dataset.state]))",
  );
  return { verdict, states };
}

/** The violations that axe finds, and content that is wider than the window. */
export async function findBarriers(page: Page): Promise<string[]> {
  if (await page.evaluate("typeof axe === 'undefined'")) {
    const file = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
    await page.evaluate(readFileSync(file, 'utf8'));
  }
  type Violation = { readonly id: string; readonly nodes: readonly { readonly html: string }[] };
  const options =
    "{ preload: false, resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } }";
  const violations = await page.evaluate<Violation[]>(
    `axe.run(${options}).then(({ violations }) => violations)`,
  );
  const isTooWide = await page.evaluate('document.documentElement.scrollWidth > innerWidth');
  return [
    ...violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
    ...(isTooWide ? ['the page is wider than the window'] : []),
  ];
}
