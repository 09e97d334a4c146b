import { readFileSync } from 'node:fs';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';

/** Time limit for each wait. The limit only stops a test that hangs. */
const PATIENCE_MS = 120_000;

/** Browser tab on the playground. It collects everything that must not happen. */
export class Visitor {
  /** Errors and warnings in the browser's log, and requests to other hosts. */
  readonly complaints: string[] = [];

  private constructor(
    readonly page: Page,
    private readonly address: string,
  ) {
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('console', (message) => this.complaints.push(message.text()));
    page.on('pageerror', (error) => this.complaints.push(String(error)));
    page.on('request', (request) => request.url().startsWith(address) || this.complaints.push(request.url()));
  }

  static async arrive(browser: Browser, address: string, options: BrowserContextOptions = {}): Promise<Visitor> {
    return new Visitor(await browser.newPage({ viewport: { width: 1400, height: 900 }, ...options }), address);
  }

  /** Opens a link that is relative to the playground, and waits for the picture. */
  async open(link: string): Promise<void> {
    await this.page.goto(new URL(link, this.address).href);
    await this.settled();
  }

  /** Waits until the page has drawn the worker's last answer. */
  async settled(): Promise<void> {
    // The page draws in the animation frame after an input, or after a new fragment has reached it.
    await this.page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
    await this.page.locator('.stage[aria-busy=false]').waitFor();
  }

  button(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  text(selector: string): Promise<string> {
    return this.page.locator(selector).innerText();
  }

  texts(selector: string): Promise<string[]> {
    return this.page.locator(selector).allInnerTexts();
  }

  /** Takes the next steps of the tour, and skips their animations. Stops at a broken invariant. */
  async takeSteps(count: number): Promise<void> {
    const { page } = this;
    for (let step = 1; step <= count && (await page.locator('.verdict').count()) === 0; step++) {
      await page.locator('.tour button').dispatchEvent('click');
      await page.locator(`.tour[data-step="${step}"], .verdict`).waitFor();
      await page.evaluate(`document.querySelector('.tour[data-state=running] button')?.click()`);
      await page.locator(`.tour[data-step="${step}"][data-state=reached], .verdict`).waitFor();
    }
  }

  /** Returns the link to the moment on the screen. */
  async link(): Promise<string> {
    await this.page.locator('.sharing button').dispatchEvent('click');
    return this.page.evaluate<string>('location.hash');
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
