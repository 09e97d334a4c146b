// Signs in to a console with Chromium, and waits until the page reports a healthy cluster. Runs in the lab.
//   PASSWORD=… node visit-console.mjs URL CHROMIUM
import { chromium } from 'playwright-core';

const [url, executablePath] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath, args: ['--disable-background-networking'] });
try {
  const page = await browser.newPage({ ignoreHTTPSErrors: true, locale: 'en' });
  page.setDefaultTimeout(300_000);
  await page.goto(url);
  await page.getByLabel('User').fill('admin');
  await page.getByLabel('Password').fill(process.env.PASSWORD);
  await page.keyboard.press('Enter');
  process.stdout.write(await page.locator('.verdict', { hasText: 'All 15 nodes answer' }).innerText());
} finally {
  await browser.close();
}
