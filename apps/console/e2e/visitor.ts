import { BrowserTab } from '@synod/harness';
import type { Browser, BrowserContextOptions } from 'playwright-core';

/** Browser tab on the console. */
export class Visitor extends BrowserTab {
  static async arrive(browser: Browser, address: string, options: BrowserContextOptions = {}): Promise<Visitor> {
    // The browser does not know the authority of a test cluster.
    const settings = { viewport: { width: 1400, height: 900 }, locale: 'en', ignoreHTTPSErrors: true, ...options };
    const visitor = new Visitor(await browser.newPage(settings), address);
    await visitor.page.goto(address);
    return visitor;
  }

  async signIn(user: string, password: string): Promise<void> {
    await this.page.getByLabel('User').fill(user);
    await this.page.getByLabel('Password').fill(password);
    await this.page.keyboard.press('Enter');
  }

  /** Opens a view, such as `store?prefix=a`, and waits until each panel has an answer. */
  async open(view: string): Promise<void> {
    await this.page.evaluate(`location.hash = ${JSON.stringify(view)}`);
    await this.page
      .locator(`main[data-page=${view.replace(/\?.*/, '')}] .panel`)
      .first()
      .waitFor();
    await this.page.locator('main:not(:has(.loading))').waitFor();
  }

  /** Waits until an element contains a text. */
  async sees(selector: string, text: string | RegExp): Promise<void> {
    try {
      await this.page.locator(selector, { hasText: text }).first().waitFor({ timeout: 90_000 });
    } catch (cause) {
      throw new Error(`${selector} never showed ${String(text)}; the page shows:\n${await this.text('main')}`, {
        cause,
      });
    }
  }

  /** Returns the id of the leading consensus member, from a page that lists the nodes. */
  async consensusLeader(): Promise<string> {
    return (await this.page.locator('[data-node^=consensus]:has(.leads)').first().getAttribute('data-node')) ?? '';
  }
}
