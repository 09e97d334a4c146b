import { BrowserTab } from '@synod/harness';
import type { Browser, BrowserContextOptions } from 'playwright-core';

/** Browser tab on the playground. */
export class Visitor extends BrowserTab {
  static async arrive(browser: Browser, address: string, options: BrowserContextOptions = {}): Promise<Visitor> {
    return new Visitor(await browser.newPage({ viewport: { width: 1400, height: 900 }, ...options }), address);
  }

  /** Opens a link that is relative to the playground, and waits for the picture. */
  async open(link: string): Promise<void> {
    await this.page.goto(new URL(link, this.address).href);
    await this.settled();
  }

  /** Waits until the page has drawn the worker's last answer. Throws if the worker has failed. */
  async settled(): Promise<void> {
    // The page draws in the animation frame after an input, or after a new fragment has reached it.
    await this.page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
    // In each language, only the notice of a failed worker names the command.
    const stopped = this.page.locator('.notices', { hasText: 'synod play' });
    await this.page.locator('.stage[aria-busy=false]').or(stopped).first().waitFor();
    if ((await stopped.count()) > 0) throw new Error(`the worker has failed: ${this.complaints.splice(0).join('\n')}`);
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
}
