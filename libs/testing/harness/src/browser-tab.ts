import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { LaunchOptions, Locator, Page } from 'playwright-core';

/** Time limit for each wait. The limit only stops a test that hangs. */
const PATIENCE_MS = 120_000;

/** Returns the options with which Playwright starts the installed Chromium. */
export function installedChromium(): LaunchOptions {
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim();
  return { executablePath, args: ['--disable-gpu', '--disable-software-rasterizer'] };
}

/** Browser tab on one site. Collects console messages, page errors and requests to other hosts, so that tests can check for them. */
export class BrowserTab {
  /** Errors and warnings in the browser's log, and requests to other hosts. */
  readonly complaints: string[] = [];

  constructor(
    readonly page: Page,
    protected readonly address: string,
  ) {
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('console', (message) => this.complaints.push(message.text()));
    page.on('pageerror', (error) => this.complaints.push(String(error)));
    page.on('request', (request) => request.url().startsWith(address) || this.complaints.push(request.url()));
  }

  button(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  text(selector: string): Promise<string> {
    return this.page.locator(selector).innerText();
  }

  /** Returns the accessibility rules that the page breaks, each with the offending elements. */
  async inaccessible(): Promise<string[]> {
    if (await this.page.evaluate('typeof axe === "undefined"'))
      await this.page.evaluate(readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8'));
    return this.page.evaluate(`axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) =>
      violations.map(({ id, nodes }) => id + ': ' + nodes.map(({ html }) => html).join(' ')))`);
  }

  /** Returns the number of pixels by which the page is wider than its window. */
  overflow(): Promise<number> {
    return this.page.evaluate('document.documentElement.scrollWidth - innerWidth');
  }
}
