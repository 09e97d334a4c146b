// Builds the application of the page "Next.js" from the client's tarball, and uses it in a browser.
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { BrowserTab, freePorts, installedChromium, LoggedProcess, whereInstalled, WORKSPACE } from '@synod/harness';
import { type Browser, chromium } from 'playwright-core';
import { freeSingleBase, InstalledPackage } from './installed-package';

const LIBRARIES = ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1', 'better-auth@1.7.33'];
const TYPES = ['typescript@7.1.2', '@types/node@26.6.13', '@types/react@19'];

whereInstalled('chromium', 'the application of the page "Next.js"', () => {
  const application = new InstalledPackage();
  const { folder, run, program } = application;
  const started: LoggedProcess[] = [];
  let browser: Browser | undefined;

  afterAll(async () => {
    await browser?.close();
    for (const each of started) await each.end('SIGKILL');
    await application.remove();
  });

  it('builds and starts without a cluster, and then shows a note in every tab of its owner alone', async () => {
    await application.installClient(...LIBRARIES, ...TYPES);
    const page = readFileSync(path.join(WORKSPACE, 'docs/develop/nextjs.md'), 'utf8');
    for (const [, code = '', name = ''] of page.matchAll(/^```tsx?\n(\/\/ (.+?)\n.*?)^```$/gms)) {
      mkdirSync(path.join(folder, path.dirname(name)), { recursive: true });
      program(name, code);
    }
    const [[port], base] = await Promise.all([freePorts(1), freeSingleBase()]);
    const url = `http://127.0.0.1:${port}/`;
    const env = {
      NODE_ENV: 'production',
      NEXT_TELEMETRY_DISABLED: '1',
      BETTER_AUTH_TELEMETRY: '0',
      BETTER_AUTH_SECRET: 'a secret of a test, which has enough characters',
      BETTER_AUTH_URL: url,
      SYNOD_ENDPOINTS: `127.0.0.1:${base}`,
    };
    const next = path.join(folder, 'node_modules/next/dist/bin/next');
    expect(await run(process.execPath, [next, 'build'], { env, withinMs: 500_000 })).not.toMatch(/warning|error/i);
    const server = new LoggedProcess('next', {
      program: next,
      flags: ['start', '-H', '127.0.0.1', '-p', String(port)],
      env,
      folder,
    });
    started.push(server);
    await server.logged('Ready');

    browser = await chromium.launch(installedChromium());
    const [ada, bob] = [await browser.newContext(), await browser.newContext()];
    const open = async (context: typeof ada): Promise<BrowserTab> => {
      const tab = new BrowserTab(await context.newPage(), url);
      await tab.page.goto(url);
      return tab;
    };
    const enter = async (
      tab: BrowserTab,
      button: string,
      email: string,
      password = 'a long password',
    ): Promise<void> => {
      await tab.page.getByLabel('E-mail').fill(email);
      await tab.page.getByLabel('Password').fill(password);
      await tab.button(button).click();
    };
    const add = async (tab: BrowserTab, text: string): Promise<void> => {
      await tab.page.getByLabel('Note').fill(text);
      await tab.button('Add').click();
      await tab.page.getByRole('listitem').getByText(text).waitFor();
    };
    await enter(await open(ada), 'Sign up', 'ada@example.test');
    await server.logged('no consensus member answers');

    const flags = ['up', '--single', '--json', '--data=cluster', `--port-base=${base}`];
    const cluster = new LoggedProcess('synod', {
      program: path.join(WORKSPACE, 'dist/apps/cli/main.js'),
      flags,
      folder,
    });
    started.push(cluster);
    await cluster.logged('"ready":true');
    const [first, stranger] = [await open(ada), await open(bob)];
    await enter(first, 'Sign up', 'ada@example.test');
    await add(first, 'Buy tea');
    await enter(stranger, 'Sign in', 'ada@example.test', 'a wrong password');
    await stranger.page.getByText('was refused').waitFor();
    await enter(stranger, 'Sign up', 'bob@example.test');
    const second = await open(await browser.newContext());
    await enter(second, 'Sign in', 'ada@example.test');
    await second.page.getByText('Buy tea').waitFor();
    await add(first, '<b>Call Bob');
    await second.page.getByText('<b>Call Bob').waitFor();
    await add(stranger, 'Own note');
    const lists = [second, stranger].map(({ page }) => page.getByRole('listitem').allInnerTexts());
    expect(await Promise.all(lists)).toEqual([['<b>Call Bob', 'Buy tea'], ['Own note']]);
    expect((await fetch(`${url}notes`)).status).toBe(401);
  });
});
