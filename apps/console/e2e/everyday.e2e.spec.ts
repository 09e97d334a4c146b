// Everyday work in the console of one secure cluster: the pages tell the truth, lose nothing, and lead to a cause.
import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { eventually, installedChromium, whereInstalled } from '@synod/harness';
import { collectionPrefix } from '@synod/messages';
import { connect, type Synod } from '@synod/sdk';
import { type Browser, chromium, type Dialog, type Page } from 'playwright-core';
import { PASSWORD, persistently, ShownCluster } from './shown-cluster';
import { Visitor } from './visitor';

const SMALL = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];
const MARKUP = '<img src=x>';
/** Time zone in which it is about noon, so that no test meets midnight. */
const ZONE = `Etc/GMT${new Date().getUTCHours() >= 12 ? '+' : ''}${new Date().getUTCHours() - 12}`;

/** Job whose tasks log far more than fits on the screen. The task with the line "the last" fails. */
const LOGGING_JOB = `import { defineJob } from 'synod/jobs';
export default defineJob({
  map({ value }) {
    console.log('a line of a long log\\n'.repeat(1_000) + 'done with ${MARKUP} ' + value);
    if (value === 'the last') throw new Error('no more');
  },
});`;
const SKIPPING_JOB = `import { defineJob } from 'synod/jobs';
export default defineJob({
  onError: 'skip',
  maxSkipped: 200,
  map({ value }) {
    if (/^\\d+$/.test(value)) throw new Error('bad order ' + value);
    if (value === 'rare') throw new Error('no customer ${MARKUP}');
  },
});`;

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => 100 + at);

whereInstalled('chromium', 'in the console', () => {
  let cluster: ShownCluster;
  let browser: Browser;
  let visitor: Visitor;
  let page: Page;

  const connectAs = (options: { name?: string; namespace?: string }): Promise<Synod> =>
    persistently(() =>
      connect({ endpoints: cluster.ready.consensus, certsDir: cluster.ready.certsDir ?? '', ...options }),
    );

  async function press(...labels: string[]): Promise<void> {
    for (const label of labels) await visitor.button(label).click();
  }

  async function switchTo(user: string): Promise<void> {
    await visitor.button(/^Sign out/).click();
    await visitor.signIn(user, PASSWORD);
    await visitor.button(`Sign out ${user}`).waitFor();
  }

  beforeAll(async () => {
    cluster = await ShownCluster.start(['--secure', ...SMALL]);
    await cluster.addUser('admin', 'root');
    await cluster.addUser('ann', { kind: 'store', prefix: Buffer.from('notes/'), use: 'read' });
    const sales = await persistently(() => cluster.client.collection('sales', { key: ['id'] }));
    await sales.insertMany(
      numbers(60).map((id) => ({ id, total: 2, at: new Date(0), paid: id < 103, ...(id === 159 && { tip: 1 }) })),
    );
    browser = await chromium.launch(installedChromium());
    visitor = await Visitor.arrive(browser, cluster.ready.console, { timezoneId: ZONE });
    page = visitor.page;
    await visitor.signIn('admin', PASSWORD);
  });

  afterEach(async () => {
    expect(await page.locator('main img').count()).toBe(0);
    expect(visitor.complaints.splice(0)).toEqual([]);
  });

  afterAll(() => Promise.all([cluster.stop(), browser?.close()]));

  /** Lets the next call of a name take effect, and drops its answer. */
  async function loseAnswer(name: string, ...labels: string[]): Promise<void> {
    // The browser sends the call, because only it has the page's Origin.
    await page.evaluate(`{
        const plain = fetch;
        globalThis.fetch = async (address, options) => {
          const response = await plain(address, options);
          if (address !== 'api/${name}') return response;
          globalThis.fetch = plain;
          throw new TypeError('the answer is lost');
        };
      }`);
    await press(...labels);
    await visitor.sees('.change-notice', 'this may not have been saved');
  }

  describe('on the page Collections', () => {
    it('totals obey a condition that was typed but not shown', async () => {
      await visitor.open('collections?name=sales');
      await page.getByLabel('Condition').fill('{"paid":true}');
      await page.locator('.totals summary').click();
      await page.getByLabel('Sum').fill('total');
      await press('Add up');
      await visitor.sees('.totals tbody', /^3\s*6$/);
      await visitor.sees('.found', /^3 records/);
    });

    it('a field that no record has is an error, and a rare field is none', async () => {
      await visitor.open('collections?name=sales&totals.sum=totl');
      await visitor.sees('.totals .invalid-argument', '"totl"');
      await visitor.open('collections?name=sales&totals.by=month(at)');
      await visitor.sees('.totals .invalid-argument', '"month(at)"');
      await visitor.open('collections?name=sales&sort=totl');
      await visitor.sees('.collection .invalid-argument', '"totl"');
      await visitor.open('collections?name=sales&totals.sum=tip&condition={"paid":true}');
      await visitor.sees('.totals tbody', /^3\s*0$/);
    });

    it('"Find by" reads digits as a text if the shape says so', async () => {
      const shape = { type: 'object', properties: { id: { type: 'number' }, phone: { type: 'string' } } };
      const people = await cluster.client.collection('people', { key: ['id'], shape, indexes: { byPhone: ['phone'] } });
      await people.insertMany(['13800000077', '13800000078'].map((phone, id) => ({ id, phone })));
      await visitor.open('collections?name=people&index=byPhone');
      await page.getByLabel('phone').fill('13800000077');
      await press('Show');
      await visitor.sees('.collection tbody', /^0"13800000077"$/);
    });

    it('"Find by" finds digits as a number and as a text if there is no shape', async () => {
      const callers = await cluster.client.collection('callers', { key: ['id'], indexes: { byPhone: ['phone'] } });
      await callers.insertMany([138, '138', 139].map((phone, id) => ({ id, phone })));
      await visitor.open('collections?name=callers&index=byPhone');
      await page.getByLabel('phone').fill('138');
      await press('Show');
      await visitor.sees('.collection tbody', /^01381"138"$/);
    });

    it('plain words search the word index', async () => {
      const indexes = { byText: { fields: [], words: ['title', 'body'] } };
      const teas = await cluster.client.collection('teas', { key: ['id'], indexes });
      await teas.insertMany(['Green', 'Black'].map((title, id) => ({ id, title, body: `tea ${MARKUP}` })));
      await visitor.open('collections?name=teas');
      await page.getByLabel('Condition').fill('green tea');
      await press('Show');
      await visitor.sees('.found', /^1 record/);
      await visitor.sees('.collection tbody', /Green.*tea <img src=x>/);
      await visitor.sees('.plan', 'byText');
    });

    describe('the whole query language', () => {
      const BOUGHT = '"bought":{"$countOf":"orders","on":{"buyerId":"id"}}';
      const BUYER = '"buyer":{"$one":"buyers","on":{"id":"buyerId"}}';
      const HAS_PEN = '"$many":"orders","on":{"buyerId":"id"},"where":{"item":"pen"}';
      const showsIds = (...ids: number[]): Promise<unknown> =>
        eventually(`the records ${ids.join()}`, async () => {
          const shown = await page.locator('.collection tbody a').allTextContents();
          return shown.join() === ids.join();
        });

      async function ask(typed: Record<string, string>): Promise<void> {
        for (const [label, text] of Object.entries(typed)) await page.getByLabel(label, { exact: true }).fill(text);
        await press('Show');
      }

      beforeAll(async () => {
        const { client } = cluster;
        const buyers = await client.collection('buyers', { key: ['id'] });
        await buyers.insertMany([`Zoe ${MARKUP}`, 'Max', 'Abe'].map((name, at) => ({ id: at + 1, name })));
        const orders = await client.collection('orders', { key: ['id'], indexes: { byBuyer: ['buyerId'] } });
        await orders.insertMany([
          { id: 1, buyerId: 1, item: 'ink', at: new Date('2029-05-01T10:10Z') },
          { id: 2, buyerId: 2, item: 'pen', at: new Date('2030-05-01T10:10Z') },
          { id: 3, buyerId: 2, item: 'pen', at: new Date('2030-05-01T10:50Z') },
          { id: 4, buyerId: 2, item: 'ink', at: new Date('2030-05-01T11:10Z') },
        ]);
      });

      it.each([
        ['orders&condition={"itme":"pen"}', 'no record of orders has a value in the field "itme"'],
        ['orders&condition={"at":{"$gte":"2030-01-01"}}', 'the field "at" holds dates'],
        [
          'buyers&include={"n":{"$countOf":"orders","on":{"buyerID":"id"}}}',
          'orders has a value in the field "buyerID"',
        ],
        ['orders&condition={"$has":{"$one":"buyers","on":{"id":"buyer"}}}', 'orders has a value in the field "buyer"'],
        ['buyers&condition=Max', 'the collection has no word index'],
      ])('%s is refused with its cause', async (query, cause) => {
        await visitor.open(`collections?name=${query}`);
        await visitor.sees('.collection .invalid-argument', cause);
      });

      it('a well-formed condition may match nothing', async () => {
        const condition = `{"item":"cup","gone":null,"at":{"$gte":{"$date":"2030-01-01T00:00:00Z"}},"$has":{"$one":"buyers","on":{"id":"buyerId"}}}`;
        await visitor.open(`collections?name=orders&condition=${condition}`);
        await visitor.sees('.collection', 'No record matches');
      });

      it('$has filters the list and its count, and the plan names the side that leads', async () => {
        await visitor.open('collections?name=buyers');
        for (const [lead, side] of [
          ['related', 'the related records'],
          ['parent', 'the parents'],
        ]) {
          await ask({ Condition: `{"$has":{${HAS_PEN},"lead":"${lead}"}}` });
          await visitor.sees('.plan', `Filters by a relation toordersReads first${side}`);
          await showsIds(2);
          await visitor.sees('.found', /^1 record/);
        }
      });

      it('a list sorts by included values, and refuses a field that the related records lack', async () => {
        await visitor.open('collections?name=buyers');
        await ask({ Include: `{${BOUGHT}}`, Sort: 'bought:desc' });
        await showsIds(2, 1, 3);
        await visitor.sees('.collection tbody tr', /^23Max$/);
        await visitor.sees('.plan', /bought: \$countOf orders.*byBuyer/);
        expect(await visitor.inaccessible()).toEqual([]);
        await visitor.open(`collections?name=orders&include={${BUYER}}&sort=buyer.name,id`);
        await showsIds(2, 3, 4, 1);
        await visitor.sees('.collection tbody', `Zoe ${MARKUP}`);
        await ask({ Sort: 'buyer.nmae' });
        await visitor.sees('.collection .invalid-argument', 'no record of buyers has a value in the field "nmae"');
      });

      it('an edit stores no included value, and no relation may hide the key', async () => {
        await visitor.open(`collections?name=buyers&include={${BOUGHT}}`);
        await visitor.link('2', '.collection tbody').click();
        await press('Edit');
        const editor = page.getByLabel('New value');
        await editor.fill((await editor.inputValue()).replace('Max', 'Mia'));
        await press('Save');
        await visitor.sees('.collection tbody tr', /^23Mia$/);
        expect(await (await cluster.client.collection('buyers')).get({ id: 2 })).toEqual({ id: 2, name: 'Mia' });
        await ask({ Include: `{${BOUGHT.replace('bought', 'id')}}` });
        await visitor.sees('.collection .invalid-argument', '"id" is a field of the key');
      });

      it('a skip moves the first page, and later pages leave out nothing', async () => {
        await visitor.open('collections?name=sales');
        await ask({ Skip: '7' });
        await showsIds(...numbers(32).slice(7));
        await visitor.link('Next page').click();
        await showsIds(...numbers(57).slice(32));
        await ask({ Skip: '-1' });
        await visitor.sees('.collection .invalid-argument', 'an integer from 0');
      });

      it('a search puts the best hit first, unless a sort is typed', async () => {
        const indexes = { byText: { fields: [], words: ['title', 'body'] } };
        const posts = await cluster.client.collection('posts', { key: ['id'], indexes });
        await posts.insertMany([
          { id: 1, title: 'a long story about tea and other things', body: 'nothing' },
          { id: 2, title: 'tea', body: 'tea tea' },
          { id: 3, title: 'coffee', body: 'tea' },
        ]);
        await visitor.open('collections?name=posts&order=descending&condition=tea');
        await showsIds(2, 3, 1);
        await ask({ Sort: 'relevance(title:10)' });
        await showsIds(2, 1, 3);
        await ask({ Sort: 'relevance(titel:10)' });
        await visitor.sees('.collection .invalid-argument', 'no record of posts has a value in the field "titel"');
        await ask({ Sort: 'id' });
        await showsIds(1, 2, 3);
      });

      it('totals count distinct values by year and by hour', async () => {
        await visitor.open('collections?name=orders&totals.by=yearOf(at)');
        await page.getByLabel('Count distinct').fill('item');
        await press('Add up');
        await visitor.sees('.totals tbody tr:nth-child(2)', /^\D*2030.*32$/);
        await visitor.open('collections?name=orders&totals.by=hourOf(at)&totals.distinct=item');
        await visitor.sees('.totals tbody tr:nth-child(2)', /^\D*2030-05-01.10.*21$/);
        await visitor.open('collections?name=orders&totals.distinct=itme');
        await visitor.sees('.totals .invalid-argument', '"itme"');
      });

      it('a relation needs the right to read its collection', async () => {
        await cluster.addUser('bea', { kind: 'store', prefix: collectionPrefix('buyers'), use: 'read' });
        await switchTo('bea');
        for (const relation of [`include={${BOUGHT}}`, `condition={"$has":{${HAS_PEN}}}`]) {
          await visitor.open('collections?name=buyers');
          await showsIds(1, 2, 3);
          await visitor.open(`collections?name=buyers&${relation}`);
          await visitor.sees('.collection .notice', 'You lack the right');
          expect(await page.locator('.collection :is(tbody, .plan, .found)').count()).toBe(0);
        }
        await switchTo('admin');
      });
    });
  });

  it('Top marks a query that fails, and no other', async () => {
    await using looping = await connectAs({ name: 'looping' });
    const logs = await looping.collection('logs', { key: ['id'] });
    for (const from of [0, 5_500]) await logs.insertMany(numbers(5_500).map((at) => ({ id: from + at, n: at })));
    for (let at = 0; at < 3; at++)
      await expect(logs.find({ n: -1 }).count()).rejects.toMatchObject({ kind: 'failed-precondition' });
    await logs.find({ m: -1 }, { scan: true }).count();
    for (let at = 0; at < 2; at++)
      await expect(logs.find({}, { sort: { n: 'asc' } }).page()).rejects.toMatchObject({ kind: 'failed-precondition' });
    await logs.find({}, { sort: { n: 'desc' }, scan: true }).page();
    await visitor.open('top?last=hour&sort=examined');
    await visitor.sees('.callers tr', /looping.*find sort n using.*2 of \d+ failed/);
    expect(await page.locator('.callers tr', { hasText: 'n desc' }).innerText()).not.toContain('failed');
    await visitor.sees('.callers tr', /looping.*count where n = \?.*3 of \d+ failed/);
    expect(await page.locator('.callers tr', { hasText: 'count where m = ?' }).innerText()).not.toContain('failed');
  });

  it('the hot keys are those of the chosen namespace, and lead to their values', async () => {
    await using staging = await connectAs({ namespace: 'staging' });
    await Promise.all([staging.kv.put('hot/staged', 'on stage'), cluster.client.kv.put('hot/plain', 'plain')]);
    const hotKeys = async (awaited: string): Promise<string[]> =>
      eventually('a hot key', async () => {
        await Promise.all(
          numbers(20).flatMap(() => [staging.kv.get('hot/staged'), cluster.client.kv.get('hot/plain')]),
        );
        const links = await page.evaluate<string[]>(`[...document.querySelectorAll('.hot a')].map((it) => it.hash)`);
        return links.some((link) => link.endsWith(awaited)) ? links : undefined;
      });
    await visitor.open('store');
    expect(await hotKeys('plain')).toEqual(['#store?key=hot%2Fplain']);
    await page.goto(`${cluster.ready.console}?namespace=staging#store`);
    expect(await hotKeys('staged')).toEqual(['#store?key=hot%2Fstaged']);
    await visitor.open('store?key=hot%2Fstaged');
    await visitor.sees('.value pre', 'on stage');
    await page.goto(cluster.ready.console);
  });

  it('a lock names the process that waits for it', async () => {
    await using other = await connectAs({});
    await cluster.client.locks.acquire(`deploy/${MARKUP}`);
    other.locks.acquire(`deploy/${MARKUP}`).catch(() => undefined);
    await visitor.open('coordination?prefix=deploy/');
    await visitor.sees('.locks li:nth-child(2)', `waitsprocess ${process.pid} on ${hostname()}`);
  });

  describe('the address of page 3 leads back to page 2', () => {
    beforeAll(async () => {
      const { kv, coordination, locks, queues } = cluster.client;
      const add = (id: number): Promise<unknown>[] => [
        kv.put(`paged/${id}/key`, ''),
        coordination.put(`paged/${id}`, ''),
        locks.acquire(`held/${id}`),
        queues.enqueue('paged', id, { id: `m${id}`, delayMs: id * 3_600_000 }),
      ];
      await Promise.all(numbers(60).flatMap(add));
    });

    it.each([
      ['store?prefix=paged/', '.rows', 'tbody tr', 25],
      ['store?prefix=paged/', '.prefixes', '.leaves li', 12],
      ['coordination?prefix=paged/', '.keys', 'tbody tr', 25],
      ['coordination?prefix=held/', '.locks', 'tbody tr', 25],
      ['collections?name=sales', '.collection', 'tbody tr', 25],
      ['queues?queue=paged&state=delayed', '.messages', '.record', 25],
    ])('in %s, %s', async (view, list, rows, size) => {
      const beginsWith = (id: number): Promise<void> =>
        visitor.sees(`${list} :nth-child(1 of ${rows})`, new RegExp(`^[a-z/]*${id}`));
      await visitor.open(view);
      for (const first of [100, 100 + size]) {
        await beginsWith(first);
        await visitor.link('Next page', list).click();
      }
      await beginsWith(100 + 2 * size);
      await page.reload();
      for (const first of [100 + size, 100]) {
        await visitor.link('Previous page', list).click();
        await beginsWith(first);
      }
    });

    it('also if the address of a list of records holds only its cursor', async () => {
      const { cursor } = await (await cluster.client.collection('sales')).find({}).page({ limit: 50 });
      await visitor.open(`collections?name=sales&from=${cursor}`);
      for (const first of [150, 125]) {
        await visitor.sees('.collection tbody tr:first-child', new RegExp(`^${first}`));
        await visitor.link('Previous page').click();
      }
      await visitor.sees('.collection tbody tr:first-child', /^100/);
      expect(await page.locator('.pager a').allTextContents()).toEqual(['Next page →']);
    });

    it('and a damaged address still leads to page 1', async () => {
      await visitor.open('collections?name=sales&from=cut&from.trail=["');
      await visitor.sees('.collection .notice', 'cursor');
      await visitor.link('First page').click();
      await visitor.sees('.collection tbody tr:first-child', /^100/);
    });
  });

  describe('on the page Queues', () => {
    it('a message that is due tomorrow shows its date', async () => {
      await cluster.client.queues.enqueue('later', 1, { delayMs: 20 * 3_600_000 });
      const [message] = await cluster.client.queues.peek('later');
      const date = new Date(message!.dueAtMs).toLocaleDateString('sv', { timeZone: ZONE });
      await visitor.open('queues?queue=later&state=delayed');
      await visitor.sees('.messages .hint', new RegExp(`^enqueued \\d\\d:.* due ${date} \\d\\d:`));
    });

    it('a message with a number that would change is refused, and stays in the form', async () => {
      const field = page.getByLabel('Data (JSON)');
      await visitor.open('queues?queue=exact');
      await page.locator('summary', { hasText: 'New message' }).click();
      for (const [json, problem] of [
        ['{"id":1234567890123456789,"x":1e999}', '"id" has more digits'],
        ['{"x":1e999}', '"x"'],
      ] as const) {
        await field.fill(json);
        await press('Enqueue');
        await visitor.sees('.queue-controls .invalid-argument', problem);
        expect(await field.inputValue()).toBe(json);
      }
      await field.fill('{"id":{"$bigint":"1234567890123456789"}}');
      await press('Enqueue');
      await visitor.sees('.messages pre', '"1234567890123456789"');
      expect(await cluster.client.queues.peek('exact')).toMatchObject([{ data: { id: 1234567890123456789n } }]);
      expect(await field.inputValue()).toBe('');
    });

    it.each(['', 'chosen'])(
      'a message with the id "%s" runs once if it is sent again after a lost answer',
      async (id) => {
        const { queues } = cluster.client;
        const queue = `resent-${id}`;
        const field = page.getByLabel('Data (JSON)');
        const fill = async (): Promise<void> => {
          await field.fill('1');
          await page.fill('.queue-controls [name=id]', id);
        };
        const send = async (): Promise<number> => {
          await press('Enqueue');
          await eventually('an empty form', async () => (await field.inputValue()) === '');
          return (await queues.counts(queue)).waiting;
        };
        await visitor.open(`queues?queue=${queue}`);
        await visitor.sees('.messages .subject', queue);
        await page.locator('summary', { hasText: 'New message' }).click();
        await fill();
        await loseAnswer('enqueue', 'Enqueue');
        const started = Promise.withResolvers<unknown>();
        const worker = queues.work(queue, ({ data }) => started.resolve(data));
        expect(await started.promise).toBe(1);
        await worker.close();
        expect(await send()).toBe(0);
        await fill();
        expect(await send()).toBe(1);
      },
    );

    it('"Run now" starts one run if it is pressed again after a lost answer', async () => {
      await using owner = await connectAs({});
      await owner.queues.schedule('leap', { cron: '0 0 29 2 *', queue: 'leaping' });
      const run = async (): Promise<number> => {
        await Promise.all([page.waitForResponse('**/api/scheduleAction'), press('Run now', 'Yes, run')]);
        return (await owner.queues.counts('leaping')).waiting;
      };
      await visitor.open('queues');
      await loseAnswer('scheduleAction', 'Run now', 'Yes, run');
      expect([await run(), await run()]).toEqual([1, 2]);
      await owner.queues.unschedule('leap');
    });

    it('deleting a dead letter spares an older one with the same id', async () => {
      const { queues } = cluster.client;
      const worker = queues.work('namesakes', { attemptsMax: 1, onError: () => undefined }, () => {
        throw new Error('no');
      });
      for (const count of [1, 2]) {
        await queues.enqueue('namesakes', count, { id: 'same', replace: true });
        await eventually('a dead letter', async () => (await queues.counts('namesakes')).dead === count);
      }
      await worker.close();
      await visitor.open('queues?queue=namesakes&state=dead&letters=all');
      await page.locator('.messages .record').nth(1).getByRole('button', { name: 'Delete' }).click();
      await Promise.all([page.waitForResponse('**/api/deadLetters'), press('Yes, delete the message')]);
      expect(await queues.peek('namesakes', { state: 'dead' })).toMatchObject([{ data: 1 }]);
    });

    it('each of many dead letters can be reached and retried, and so can a group', async () => {
      const { queues } = cluster.client;
      const distinct = numbers(60).map((id) => `no ${MARKUP} ${'x'.repeat(id - 99)}.`);
      await cluster.addDeadLetters('dead', [...distinct, ...numbers(30).map((id) => `bad order ${id}`)]);
      await visitor.open('queues?queue=dead&state=dead');
      await visitor.sees('.letters', /^30 messages with this error.*bad order/s);
      const seen = await page.locator('.letters > .error').allTextContents();
      for (const position of ['26–50', '51–61']) {
        await visitor.link('Next page').click();
        await visitor.sees('.pager', position);
        seen.push(...(await page.locator('.letters > .error').allTextContents()));
      }
      expect(distinct.filter((error) => !seen.some((text) => text.includes(error)))).toEqual([]);
      const last = distinct.find((error) => seen.at(-1)?.includes(error));
      await visitor.button('Retry').last().click();
      await visitor.sees('.pager', '51–60');
      expect(await queues.peek('dead', { state: 'waiting' })).toMatchObject([{ data: last }]);

      await visitor.link('First page').click();
      await visitor.link('List the group').click();
      await visitor.link('All errors').waitFor();
      await visitor.link('Next page').click();
      await visitor.sees('.pager', '26–30');
      await visitor.link('All errors').click();
      await press('Retry the group');
      expect(await visitor.inaccessible()).toEqual([]);
      await press('Yes, retry these 30');
      await visitor.sees('.queue-list .dead', '59');
      const waiting = await queues.peek<string>('dead', { state: 'waiting', limit: 100 });
      expect(waiting.filter(({ data }) => data.startsWith('bad order'))).toHaveLength(30);
    });
  });

  describe('a draft', () => {
    it('of a record outlasts another row and another page, and the browser asks before it unloads', async () => {
      const editor = page.getByLabel('New value');
      const text = `{"id":100,"note":"${MARKUP}"}`;
      await visitor.open('collections?name=sales&record={"id":100}');
      await press('Edit');
      await editor.fill(text);
      await visitor.link('101', '.collection').click();
      await visitor.sees('.value pre', '101');
      await visitor.link('100', '.collection').click();
      expect(await editor.inputValue()).toBe(text);
      await editor.blur();
      await page.keyboard.press('3');
      await visitor.sees('h1', 'Store');
      const [question] = await Promise.all([
        page.waitForEvent('dialog').then(async (dialog: Dialog) => {
          await dialog.dismiss();
          return dialog.type();
        }),
        page.evaluate('void setTimeout(() => location.reload())'),
      ]);
      expect(question).toBe('beforeunload');
      await visitor.link('sales', '.drafts').click();
      await press('Save');
      await visitor.button('Edit').waitFor();
      expect(await (await cluster.client.collection('sales')).get({ id: 100 })).toEqual(JSON.parse(text));
      await visitor.open('store');
      expect(await page.locator('.drafts').count()).toBe(0);
    });

    it("of a queue's limits outlasts another page, and somebody else's change of that limit", async () => {
      const field = page.locator('[name=concurrency]');
      await visitor.open('queues?queue=limited');
      await page.locator('summary', { hasText: 'Limits' }).click();
      await field.fill('7');
      await cluster.client.queues.configure('limited', { concurrency: 2, deadLetterTtlMs: 60_000 });
      await visitor.open('store');
      await visitor.link('limited', '.drafts').click();
      expect([await field.inputValue(), await page.locator('[name=ttl]').inputValue()]).toEqual(['7', '60000']);
      await press('Discard');
      await eventually('the stored limit', async () => (await field.inputValue()) === '2');
    });

    it('that is saved again after a lost answer is no conflict', async () => {
      const { client } = cluster;
      await client.kv.put('notes/twice', 'old');
      await (await client.collection('twice', { key: ['id'] })).insert({ id: 1, text: 'old' });
      for (const [view, call, text] of [
        ['store?key=notes/twice', 'saveRow', 'new'],
        ['collections?name=twice&record={"id":1}', 'saveRecord', '{"text":"new","id":1}'],
      ] as const) {
        await visitor.open(view);
        await press('Edit');
        await page.locator('main textarea').last().fill(text);
        await loseAnswer(call, 'Save');
        await press('Save');
        await visitor.button('Edit').waitFor();
      }
    });

    it('stays when the network fails, and the page says that it may not have been saved', async () => {
      await cluster.client.kv.put('notes/1', 'old');
      await visitor.open('store?key=notes/1');
      await press('Edit');
      await page.getByLabel('New value').fill('new');
      await page.route('**/api/saveRow', (route) => route.abort(), { times: 1 });
      await press('Save');
      await visitor.sees('.value .notice', 'this may not have been saved');
      expect(await visitor.text('.value')).not.toContain('keeps trying');
      expect(visitor.complaints.splice(0)).toEqual([expect.stringContaining('ERR_FAILED')]);
      await press('Save');
      await visitor.button('Edit').waitFor();
      expect(await cluster.client.kv.get('notes/1')).toBe('new');
    });
  });

  describe('a double click', () => {
    it('on "Cancel job" only asks', async () => {
      await cluster.client.kv.put('slow/1', 'wait');
      await visitor.open(`jobs?job=${await cluster.submit('slow/')}`);
      const asked = (): Promise<void> => visitor.button('Yes, cancel it').waitFor();
      await visitor.sees('.job .tag', 'mapping');
      expect(await visitor.doubleClick(visitor.button('Cancel job'), 'cancelJob', asked)).toBe(0);
      await press('Yes, cancel it');
      await visitor.sees('.job .tag', 'cancelled');
    });

    it('on "Retry" retries one message', async () => {
      await cluster.addDeadLetters('twice', ['a', 'b', 'c']);
      await visitor.open('queues?queue=twice&state=dead');
      const movedUp = (): Promise<void> => page.locator('.letters').nth(2).waitFor({ state: 'detached' });
      expect(await visitor.doubleClick(visitor.button('Retry').first(), 'deadLetters', movedUp)).toBe(1);
      expect(await cluster.client.queues.counts('twice')).toMatchObject({ dead: 2 });
    });

    it('on "Resume" leaves the queue running', async () => {
      await cluster.client.queues.pause('twice');
      await visitor.open('queues?queue=twice');
      const resumed = (): Promise<void> => page.getByRole('button', { name: 'Pause', disabled: false }).waitFor();
      expect(await visitor.doubleClick(visitor.button('Resume'), 'pauseQueue', resumed)).toBe(1);
      expect(await cluster.client.queues.settings('twice')).toMatchObject({ paused: false });
    });
  });

  describe('on the page of a job', () => {
    it('the log of the task that failed comes first, and shows its end', async () => {
      const folder = path.join(cluster.folder, 'input');
      mkdirSync(folder);
      for (const id of numbers(12))
        writeFileSync(path.join(folder, `${id}.txt`), id === 111 ? 'the last' : `file ${id}`);
      const id = await cluster.submitSource(LOGGING_JOB, folder, 8);
      await eventually('the failure', async () => (await cluster.client.masters.job(id)).state === 'failed');
      expect((await cluster.client.masters.job(id)).maps.total).toBe(12);
      await visitor.open(`jobs?job=${id}`);
      await visitor.sees('.job-logs .version:nth-child(1 of .version)', /^failed.*done with <img src=x> the last\s*$/s);
      const unseen = `(({ scrollTop, clientHeight, scrollHeight }) => [scrollTop > 0, scrollHeight - scrollTop - clientHeight < 2])(document.querySelector('.job-logs pre'))`;
      expect(await page.evaluate(unseen)).toEqual([true, true]);
    });

    it('a hundred errors from one line form one group, beside a rare error', async () => {
      const file = path.join(cluster.folder, 'orders.txt');
      writeFileSync(file, [...numbers(100), 'rare', 'good'].join('\n'));
      await visitor.open(`jobs?job=${await cluster.submitSource(SKIPPING_JOB, file)}`);
      await visitor.sees('.job .tag', 'succeeded');
      expect(await page.locator('.records .record').allTextContents()).toEqual([
        expect.stringMatching(/^100 × .*bad order 100.*bad order 101/),
        expect.stringMatching(/^1 × .*no customer <img src=x>/),
      ]);
    });
  });

  it('a phone shows all counts of a queue, and whole names', async () => {
    const name = 'confirmation-mails-for-new-orders';
    await cluster.client.queues.enqueue(name, 1, { delayMs: 3_600_000 });
    await cluster.client.kv.put('one/1', 'fruit');
    await cluster.submit('one/');
    await page.setViewportSize({ width: 360, height: 800 });
    const cutOrHidden = `[...document.querySelectorAll('td, td .line')]
      .filter((it) => it.offsetWidth === 0 || it.scrollWidth > it.clientWidth + 1).map((it) => it.outerHTML)`;
    for (const [view, text] of [
      ['queues', name],
      ['jobs', 'orders.ts'],
    ] as const) {
      await visitor.open(view);
      await visitor.sees('td', text);
      expect([await page.evaluate(cutOrHidden), await visitor.overflow()]).toEqual([[], 0]);
      const { height } = (await page.locator('td .line', { hasText: text }).first().boundingBox())!;
      expect(height).toBeLessThan(30);
    }
    expect(await visitor.inaccessible()).toEqual([]);
    await page.setViewportSize({ width: 1400, height: 900 });
  });

  it("a restricted user sees no other user's draft, and keeps their own after a refusal", async () => {
    const editor = page.getByLabel('New value');
    await cluster.client.kv.put('notes/2', 'stored');
    await visitor.open('store?prefix=notes/&key=notes/2');
    await press('Edit');
    await editor.fill('for admins only');
    await switchTo('ann');
    await press('Edit');
    expect([await editor.inputValue(), await page.locator('.drafts').count()]).toEqual(['stored', 0]);
    await editor.fill('by ann');
    await press('Save');
    await visitor.sees('.value .notice', 'You lack the right');
    expect(await editor.inputValue()).toBe('by ann');
    for (const [view, panel] of [
      ['queues?queue=dead&state=dead&letters=all', '.messages'],
      ['coordination?prefix=held/', '.locks'],
    ] as const) {
      await visitor.open(view);
      await visitor.sees(`${panel} .notice`, 'You lack the right');
    }
    await visitor.open('store?prefix=notes/&key=notes/2');
    await switchTo('admin');
    expect(await editor.inputValue()).toBe('for admins only');
  });
});
