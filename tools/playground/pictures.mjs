// Takes the pictures of the playground that the documents show.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { WORKSPACE } from '../build/workspace.mjs';

/** Pictures by file name. Each shows a chapter after some steps of its tour. */
const PICTURES = {
  'playground.png': { lang: 'en', chapter: 'leader-dies', steps: 2 },
  'playground.zh-CN.png': { lang: 'zh-CN', chapter: 'leader-dies', steps: 2 },
};

export default async function takePictures(browser, save) {
  const play = [path.join(WORKSPACE, 'dist/apps/cli/main.js'), 'play', '--port', '0', '--no-open'];
  const server = spawn(process.execPath, play, { stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const [address] = /http\S+/.exec(await once(server.stdout, 'data'));
    for (const [name, picture] of Object.entries(PICTURES)) {
      save(path.join(WORKSPACE, 'docs/internals', name), await take(browser, address, picture));
      process.stdout.write(`docs/internals/${name}\n`);
    }
  } finally {
    server.kill();
  }
}

async function take(browser, address, { lang, chapter, steps }) {
  const page = await browser.newPage({ viewport: { width: 1400, height: 940 } });
  await page.goto(`${address}?lang=${lang}#chapter=${chapter}`);
  await page.locator('.stage[aria-busy=false]').waitFor();
  for (let step = 1; step <= steps; step++) {
    await page.locator('.tour button').click();
    await page.locator(`.tour[data-step="${step}"][data-state=reached]`).waitFor();
  }
  return page.screenshot();
}
