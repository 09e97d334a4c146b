import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { installedChromium, type LoggedProcess, synod, whereInstalled } from '@synod/harness';
import { type Browser, chromium } from 'playwright-core';
import { CHAPTER_IDS } from '../src/model/script';
import { FOLDER, servePlayground } from './site';
import { Visitor } from './visitor';

let server: LoggedProcess;
let address: string;

beforeAll(async () => ({ server, address } = await servePlayground()));
afterAll(async () => expect(await server.end('SIGTERM')).toBe(0));

it('all files together take less than 500 KB when compressed', () => {
  const sizes = readdirSync(FOLDER).map((name) => gzipSync(readFileSync(path.join(FOLDER, name))).length);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(500_000);
});

describe('synod play', () => {
  it('keeps serving if no browser can be started', async () => {
    await server.logged('open the address yourself');
    expect((await fetch(address)).headers.get('content-type')).toContain('text/html');
  });

  it('serves no file outside its folder', async () => {
    expect((await fetch(`${address}..%2f..%2fpackage.json`)).status).toBe(404);
  });

  it('names a port that is taken', async () => {
    const { code, output } = await synod(['play', '--no-open', '--port', new URL(address).port]);
    expect([code, output]).toEqual([
      1,
      expect.stringMatching(/^error: cannot listen on .*EADDRINUSE.*choose another port/),
    ]);
  });
});

// The services' code runs here without the modules of Node. A test in Node does not notice when that code begins to call one.
whereInstalled('chromium', 'the start of the playground', () => {
  let browser: Browser;
  let visitor: Visitor;

  beforeAll(async () => {
    browser = await chromium.launch(installedChromium());
    visitor = await Visitor.arrive(browser, address);
  });
  afterAll(() => browser.close());

  it.each(CHAPTER_IDS)('the chapter %s starts its nodes', async (chapter) => {
    await visitor.open(`#chapter=${chapter}`);
    expect([await visitor.text('.digest'), visitor.complaints.splice(0)]).toEqual([
      expect.stringMatching(/^\w{16}$/),
      [],
    ]);
  });
});
