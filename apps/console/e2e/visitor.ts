import { BrowserTab, eventually } from '@synod/harness';
import type { Browser, BrowserContextOptions, Response } from 'playwright-core';

/** Browser tab on the console. */
export class Visitor extends BrowserTab {
  static async arrive(browser: Browser, address: string, options: BrowserContextOptions = {}): Promise<Visitor> {
    // The browser does not know the authority of a test cluster.
    const settings = { viewport: { width: 1400, height: 900 }, locale: 'en', ignoreHTTPSErrors: true, ...options };
    const visitor = new Visitor(await browser.newPage(settings), address.replace(/#.*/, ''));
    await visitor.page.goto(address);
    return visitor;
  }

  /** Submits the login form. Retries while the cluster is too slow to check the password. */
  async signIn(user: string, password: string): Promise<void> {
    await this.page.getByLabel('User').fill(user);
    await this.page.getByLabel('Password').fill(password);
    const isAnswered = (response: Response): boolean => response.url().endsWith('/api/signIn');
    await eventually('an answer to the login', async () => {
      const [response] = await Promise.all([this.page.waitForResponse(isAnswered), this.page.keyboard.press('Enter')]);
      if (!(await response.text()).includes('"unavailable"')) return true;
      await this.page.locator('.sign-in .unavailable').waitFor();
      return false;
    });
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
