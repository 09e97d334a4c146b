#!/usr/bin/env node
// Takes the pictures that the documents show.
//   npm run pictures [-- console|playground]
import { execFileSync, spawnSync } from 'node:child_process';
import { chromium } from 'playwright-core';

const SUBJECTS = { console: '../apps/console/pictures.mjs', playground: './playground/pictures.mjs' };

const wanted = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(SUBJECTS);
if (!wanted.every((name) => Object.hasOwn(SUBJECTS, name))) {
  process.stderr.write(`usage: npm run pictures [-- ${Object.keys(SUBJECTS).join('|')}]\n`);
  process.exit(2);
}
const executablePath = spawnSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).stdout.trim();
if (executablePath === '') {
  process.stderr.write('error: the pictures need Chromium; install it so that the command "chromium" exists\n');
  process.exit(1);
}
if (spawnSync('fc-list', [':lang=zh'], { encoding: 'utf8' }).stdout === '') {
  process.stderr.write('error: the pictures need a Chinese font (Debian: fonts-noto-cjk)\n');
  process.exit(1);
}
if (spawnSync('pngquant', ['--version']).status !== 0) {
  process.stderr.write('error: the pictures need pngquant\n');
  process.exit(1);
}

const browser = await chromium.launch({ executablePath });
try {
  for (const name of wanted) await (await import(SUBJECTS[name])).default(browser, save);
} finally {
  await browser.close();
}

/** Writes a screenshot with 256 colours. It then takes a third of the space in the package. */
function save(file, screenshot) {
  execFileSync('pngquant', ['--speed=1', '--nofs', '--strip', '--force', '--output', file, '-'], { input: screenshot });
}
