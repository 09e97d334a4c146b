import { BrowserTab, eventually } from '@synod/harness';
import type { Browser, BrowserContextOptions, Locator, Request, Response } from 'playwright-core';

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

  link(name: string | RegExp, within: string = 'main'): Locator {
    return this.page.locator(within).getByRole('link', { name });
  }

  /**
   * Double-clicks a button as a person does: slowly enough for the first click to change the page.
   * @param changed waits until the first click has had its effect
   * @returns the number of calls with the name `call` that both clicks have sent
   */
  async doubleClick(button: Locator, call: string, changed: () => Promise<unknown>): Promise<number> {
    const { page } = this;
    let count = 0;
    const note = (request: Request): void => {
      if (request.url().endsWith(`/api/${call}`)) count++;
    };
    page.on('request', note);
    await button.click();
    await changed();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    // A call of the second click would come before the next refresh.
    await page.waitForRequest('**/api/cluster');
    page.off('request', note);
    return count;
  }

  /** Returns the id of the leading consensus member, from a page that lists the nodes. */
  async consensusLeader(): Promise<string> {
    return (await this.page.locator('[data-node^=consensus]:has(.leads)').first().getAttribute('data-node')) ?? '';
  }
}
