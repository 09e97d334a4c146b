import { IN_CAMPAIGN, installedChromium, type LoggedProcess, whereInstalled } from '@synod/harness';
import { type Browser, chromium } from 'playwright-core';
import { CHAPTERS } from '../src/chapters';
import { Player } from '../src/engine/player';
import { parseLink } from '../src/model/link';
import { CHAPTER_IDS, type ChapterId } from '../src/model/script';
import { EN } from '../src/text/en';
import { ZH } from '../src/text/zh';
import { FOLDER, servePlayground } from './site';
import { Visitor } from './visitor';

/** Chapters that together show every kind of diagram and table. */
const SAMPLES: readonly ChapterId[] = ['leader-dies', 'ring', 'straggler', 'free'];

let server: LoggedProcess;
let address: string;

beforeAll(async () => ({ server, address } = await servePlayground()));
afterAll(async () => expect(await server.end('SIGTERM')).toBe(0));

whereInstalled('chromium', 'the playground in a browser', () => {
  let browser: Browser;
  let visitor: Visitor;

  beforeAll(async () => {
    browser = await chromium.launch(installedChromium());
    visitor = await Visitor.arrive(browser, address);
  });

  afterEach(() => expect(visitor.complaints.splice(0)).toEqual([]));
  afterAll(() => browser.close());

  it.each(CHAPTER_IDS)('the chapter %s plays to its end, and Node gets the same run from its link', async (chapter) => {
    await visitor.open(`#chapter=${chapter}`);
    const { steps } = EN.lessons[chapter];
    await visitor.takeSteps(steps.length);
    if (chapter === 'free') {
      await visitor.button('Alice pays Bob and Carol').click();
      await visitor.page.getByLabel('Speed').selectOption('4');
      await visitor.page.locator('.requests .yes').waitFor();
      await visitor.button('Previous event').click();
      await visitor.settled();
    } else expect(await visitor.text('.tour')).toContain(steps.at(-1)?.[1].replaceAll('`', ''));

    const { script, atMs } = parseLink(await visitor.link(), '');
    expect(await visitor.text('.digest')).toBe((await new Player().seek({ script, toMs: atMs })).digest);
    if (IN_CAMPAIGN || SAMPLES.includes(chapter)) expect(await visitor.inaccessible()).toEqual([]);
  });

  const planted = CHAPTER_IDS.flatMap((chapter) =>
    chapter === 'free' ? [] : CHAPTERS[chapter].bugs.map((bug) => ({ chapter, bug })),
  );

  it.each(planted)('the tour of $chapter exposes the bug $bug', async ({ chapter, bug }) => {
    await visitor.open(`#chapter=${chapter}`);
    await visitor.page.getByRole('switch', { name: EN.bugs[bug] }).check();
    await visitor.settled();
    await visitor.takeSteps(CHAPTERS[chapter].steps.length);
    expect(await visitor.text('.verdict')).toContain(EN.labels.caught);
    const broken = (await visitor.page.locator('.checks li:has(.no)').getAttribute('title')) ?? '';
    expect(Object.keys(EN.invariants)).toContain(broken);
    expect(await visitor.text('.events')).toContain(broken);
  });

  it('a reader loses a message with the keyboard, shares the moment, and goes back in time', async () => {
    const { page } = visitor;
    await visitor.open('#chapter=majority&at=50&do=0:write:n1');
    await visitor.button('accept A, from n1 to n3').press('Enter');
    await visitor.button('Lose').press('Enter');
    await page.locator('.actions:focus').waitFor();
    await visitor.button('Play').press('Enter');
    await page.locator('.requests .yes').waitFor();
    for (let presses = 0; presses < 2; presses++) await visitor.button('Previous event').press('Enter');
    await visitor.settled();
    expect(await visitor.text('.events')).toContain('accept A from n1 to n3 is lost.');

    const friend = await Visitor.arrive(browser, address);
    await friend.open(await visitor.link());
    // Only the visitor has been further ahead, and sees later events.
    expect(await page.locator('.events .future').count()).toBeGreaterThan(0);
    for (const part of ['.digest', '.boards', '.events button:not(.future)'])
      expect(await friend.texts(part)).toEqual(await visitor.texts(part));
    await friend.page.close();

    await page.getByRole('slider').press('Home');
    await page.locator('.requests li').waitFor({ state: 'detached' });
    await page.locator('.events .future').last().click();
    await page.locator('.requests li').waitFor();
  });

  it.each([
    ['#%%%&=🙂', EN.notices.chapter],
    ['#chapter=ring&seed=seven', EN.notices.seed],
    ['#chapter=ring&do=later:maybe', EN.notices.actions],
    ['#chapter=majority&at=100&do=0:crash:nobody&release=0.0.1', EN.notices.release],
  ])('the link %s opens a working page with a notice', async (link, notice) => {
    await visitor.open(link);
    expect(await visitor.text('.notices')).toBe(notice);
    await visitor.takeSteps(1);
  });

  const buttons = IN_CAMPAIGN ? ['Cut n2', 'Write a value'] : ['Cut n2'];

  it.each(buttons)('a thousand clicks on "%s" end with a notice and a working page', async (name) => {
    await visitor.open('#chapter=majority');
    await visitor.button(/^n1/).click();
    await visitor.button(name).evaluate((button: { click(): void }) => {
      for (let click = 0; click < 1_000; click++) button.click();
    });
    await visitor.page.getByText(EN.notices['too-many-actions']).waitFor();
    await visitor.button('Restart the chapter').click();
    await visitor.settled();
    await visitor.takeSteps(1);
  });

  it('a phone of 320 pixels shows the chapters in Chinese and in the dark', async () => {
    const phone = await Visitor.arrive(browser, address, {
      viewport: { width: 320, height: 640 },
      locale: 'zh-CN',
      colorScheme: 'dark',
    });
    for (const chapter of IN_CAMPAIGN ? CHAPTER_IDS : SAMPLES.slice(0, 2)) {
      await phone.open(`#chapter=${chapter}`);
      await phone.takeSteps(IN_CAMPAIGN ? CHAPTERS[chapter].steps.length : Math.min(1, CHAPTERS[chapter].steps.length));
      expect([await phone.text('h1'), await phone.overflow()]).toEqual([ZH.lessons[chapter].title, 0]);
      if (IN_CAMPAIGN || chapter === SAMPLES[0]) expect(await phone.inaccessible()).toEqual([]);
    }
    expect(phone.complaints).toEqual([]);
  });

  it('the next event of an idle cluster uses up no time', async () => {
    await visitor.open('#chapter=ring');
    await visitor.button('Next event').click();
    await visitor.page.getByText(EN.notices['no-more-events']).waitFor();
    await visitor.settled();
    expect(await visitor.text('.timeline')).toBe('0.00 s');
  });

  it('a page that was opened as a file says how to serve it', async () => {
    const page = await browser.newPage();
    await page.goto(`file://${FOLDER}/index.html`);
    await page.getByText('serve it with').waitFor();
  });
});
