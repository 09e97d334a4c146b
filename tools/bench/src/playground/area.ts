import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { staticServer } from '../../../../apps/cli/src/static-server';
import { median, table } from '../measure';

const FOLDER = path.resolve(__dirname, '../../playground');
const ROUNDS = 5;

/** Chapters to measure, each with the actions that keep it busy. */
const SCENES = {
  'leader-dies': '0:write:n1,300:crash:n1&at=1300',
  'map-reduce': '0:submit&at=10',
  free: '0:transfer,10:pay,20:join:storage-4&at=30',
};

/** Script for the page. Notes the time at which the browser has painted the first node. */
const WATCH_FIRST_PICTURE = `window.firstPictureMs = new Promise((resolve) => {
  const look = () => document.querySelector('.node') ? setTimeout(() => resolve(performance.now())) : requestAnimationFrame(look);
  look();
})`;

/** Script for the page. Plays for three seconds, and returns the number of frames in each second. */
const COUNT_FRAMES = `new Promise((resolve) => {
  document.querySelector('[aria-label=Play]').click();
  const [startMs, frames] = [performance.now(), []];
  const count = (nowMs) => frames.push(nowMs) && nowMs - startMs < 3000
    ? requestAnimationFrame(count)
    : resolve(1000 * (frames.length - 1) / (nowMs - frames[0]));
  requestAnimationFrame(count);
})`;

/** Measures the playground in Chromium: the time until its first picture, its frame rate, and the time to replay a link. */
export async function playgroundArea(say: (text: string) => void): Promise<string> {
  const executablePath = spawnSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).stdout.trim();
  if (executablePath === '')
    throw new Error('this benchmark needs Chromium; install it so that the command "chromium" exists');
  const server = staticServer(FOLDER).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}/?lang=en`;
  const browser = await (await import('playwright-core')).chromium.launch({ executablePath });
  try {
    const rows = [['', 'first picture, ms', 'frames/s', 'link to minute 1, ms']];
    for (const [chapter, busy] of Object.entries(SCENES)) {
      say(chapter);
      const link = `${address}#chapter=${chapter}`;
      const figures = [
        await measure(browser, link, 'firstPictureMs'),
        await measure(browser, `${link}&do=${busy}`, `firstPictureMs.then(() => ${COUNT_FRAMES})`),
        await measure(browser, `${link}&at=60000`, 'firstPictureMs'),
      ];
      rows.push([chapter, ...figures.map((figure) => figure.toFixed(0))]);
    }
    return table(rows);
  } finally {
    await browser.close();
    server.close();
  }
}

/** Opens a link several times, each time with an empty cache, and evaluates `script` in the page. Returns the median result. */
async function measure(browser: Browser, link: string, script: string): Promise<number> {
  const values: number[] = [];
  while (values.length < ROUNDS) {
    const page = await browser.newPage({ viewport: { width: 1400, height: 900 } });
    await page.addInitScript(WATCH_FIRST_PICTURE);
    await page.goto(link);
    values.push(await page.evaluate<number>(script));
    await page.close();
  }
  return median(values);
}
