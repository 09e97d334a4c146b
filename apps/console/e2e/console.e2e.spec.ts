import { slotOf } from '@synod/consistent-hashing';
import { eventually, installedChromium, processesNaming, succeeds, whereInstalled } from '@synod/harness';
import { collectionPrefix, serviceDefinition } from '@synod/messages';
import { connect, gte, ref } from '@synod/sdk';
import { type Browser, chromium } from 'playwright-core';
import { ODD_KEY, PASSWORD, persistently, ShownCluster } from './shown-cluster';
import { Visitor } from './visitor';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const ADMIN = serviceDefinition('synod.consensus.v1.StoreAdmin');
const SMALL = ['--storage', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];

whereInstalled('chromium', 'the console of a secure cluster', () => {
  let cluster: ShownCluster;
  let browser: Browser;
  let visitor: Visitor;
  let lock: { holder: string; waiter: string };
  let killed: string;

  /** Calls the server's API directly from the page, as a visitor could do to bypass the user interface. */
  const call = (name: string, request: object): Promise<unknown> =>
    visitor.page.evaluate(`fetch('api/${name}', { method: 'POST', body: ${JSON.stringify(JSON.stringify(request))},
      headers: { 'x-synod-token': sessionStorage.getItem('synod-token') } }).then((response) => response.json())`);

  /** Repeats a call as long as a node is too slow to answer it. */
  const answerTo = (name: string, request: object): Promise<unknown> =>
    eventually(`an answer to ${name}`, async () => {
      const answer = await call(name, request);
      return /"unavailable"|"outcome-unknown"|"missing":\["/.test(JSON.stringify(answer)) ? undefined : answer;
    });

  async function switchTo(user: string): Promise<void> {
    await visitor.button(/^Sign out/).click();
    await visitor.signIn(user, PASSWORD);
    await visitor.button(`Sign out ${user}`).waitFor();
  }

  beforeAll(async () => {
    cluster = await ShownCluster.start(['--secure', ...SMALL]);
    await cluster.addUser('admin', 'root');
    await cluster.addUser('ann', { kind: 'store', prefix: Buffer.from('orders/'), use: 'read' });
    await cluster.addUser('olga', { kind: 'operate' });
    lock = await cluster.populate();
    browser = await chromium.launch(installedChromium());
    visitor = await Visitor.arrive(browser, cluster.ready.console);
  });

  afterEach(() => expect(visitor.complaints.splice(0)).toEqual([]));

  afterAll(async () => {
    await visitor?.page.close();
    const [code] = await Promise.all([cluster.stop(), browser?.close()]);
    expect(code).toBe(0);
    expect(processesNaming(cluster.folder)).toEqual([]);
  });

  it('serves HTTPS, and shows a stranger nothing but the login', async () => {
    expect(cluster.ready.console).toMatch(/^https:/);
    await visitor.signIn('admin', 'wrong');
    await visitor.sees('.notice', 'The user or the password is wrong.');
    for (const name of ['cluster', 'leases', 'activity'])
      expect(await call(name, {})).toMatchObject({ failure: { kind: 'unauthenticated' } });
    await visitor.signIn('admin', PASSWORD);
    await visitor.sees('.verdict', 'All 7 nodes answer, and all 16 shards have a leader.');
  });

  it('shows the age of each backup in both languages, and its place as text', async () => {
    const { etcd } = cluster.client;
    const place = '/vault/<b>main</b>';
    await persistently(() =>
      etcd.write(ADMIN.RecordBackup, { place, host: 'm1', followed: true, momentMs: Date.now() - 50 * 3_600_000 }),
    );
    await visitor.sees('.backups', /Restorable to 2.1\sd ago. behind Followed by m1 in \/vault\/<b>main/);
    await visitor.sees('.verdict', 'A backup is behind.');
    expect(await visitor.inaccessible()).toEqual([]);
    await visitor.button('中文').click();
    await visitor.sees('.backups', /可恢复到 2.1\sd 前/);
    await visitor.button('English').click();
    await etcd.write(ADMIN.ForgetBackup, { place });
    await visitor.sees('.verdict', 'All 7 nodes answer');
  });

  it('shows the recovery after a button has killed the leader', async () => {
    // On a busy machine, another election may come just before or after the kill. The newest leader then names another predecessor.
    for (let tries = 1; ; tries++) {
      killed = await visitor.consensusLeader();
      await visitor.button(`Kill ${killed}`).click();
      const news = new RegExp(`consensus-\\d leads since \\d\\d:\\d\\d, after ${killed} fell silent`);
      const seen = visitor.sees('.events li', news);
      if (await (tries < 3 ? succeeds(seen) : seen.then(() => true))) break;
      await visitor.button(`Start ${killed}`).click();
      await visitor.sees('.verdict', 'All 7 nodes answer');
    }
    await visitor.sees('.verdict', '1 of 7 nodes does not answer.');
    await visitor.sees('.findings [data-rule=node-down]', `${killed} does not answer`);
    // The writes happened before anybody looked.
    await visitor.sees('.chart.write .peak', /peak \d/);
    await visitor.sees('.chart.write .latency .ticks', /1(0*|\.\d+)\sm?s/);
    expect(await visitor.inaccessible()).toEqual([]);
  });

  it('shows coordination keys with history, a watch, leases, and who waits for a lock', async () => {
    await visitor.page.keyboard.press('2');
    await visitor.page.getByRole('link', { name: 'config/colour' }).press('Enter');
    await visitor.sees('.history', /blue.*Version 1.*red/);
    await visitor.sees('.locks tr', new RegExp(`deploy.*${lock.holder} holds.*${lock.waiter} waits`));
    await visitor.sees('.locks tr', /nightly.*holds.*process 4711 on <b>build-7, since /);
    await visitor.sees('.leases tr', `deploy/${lock.holder}`);
    await visitor.sees('.watches tr', 'config/*');
    await visitor.sees('.watches .notice', killed);
    await visitor.page.getByRole('link', { name: ODD_KEY.text }).click();
    await visitor.sees('.history', /beginning of 1\sMiB/);
    expect(await visitor.inaccessible()).toEqual([]);
  });

  it('browses the store by prefix, with any bytes in keys and a value of 1 MiB', async () => {
    await visitor.open('store?prefix=orders/');
    await visitor.page.getByRole('link', { name: 'Next page' }).click();
    await visitor.sees('.rows tbody tr:first-child', 'orders/125');
    await visitor.page.keyboard.press('/');
    await visitor.page.locator('input:focus').fill('odd/\\x00\\xff');
    await visitor.page.keyboard.press('Enter');
    await visitor.page.locator('.rows').getByRole('link', { name: ODD_KEY.text }).click();
    await visitor.sees('.value', /abc abc.*beginning of 1\sMiB/);
    await eventually('a hot key', async () => {
      await persistently(() => cluster.client.kv.get('vault/gold'));
      return (await visitor.text('.hot')).includes('vault/gold');
    });
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
  });

  it('adds a key without replacing one, finds it in the tree, and shows the end of long keys', async () => {
    const { kv } = cluster.client;
    const prefix = `tenants/<b>${'long-name-'.repeat(12)}/`;
    await kv.put(`${prefix}1041`, 'kept');
    await visitor.open('store?prefix=tenants/');
    await visitor.page.locator('.prefixes').getByRole('link', { name: '<b>long-name' }).click();
    await visitor.sees('.prefixes [aria-current=true]', '<b>long-name');
    await visitor.page.getByRole('link', { name: 'Add a key' }).click();
    const field = visitor.page.locator('.new-row input');
    expect(await field.inputValue()).toBe(prefix);
    await field.fill(`${prefix}1041`);
    await visitor.page.locator('.new-row textarea').fill('new');
    await visitor.button('Save').click();
    await visitor.sees('.new-row .conflict', 'exists already');
    expect(await visitor.inaccessible()).toEqual([]);
    await field.fill(`${prefix}1042`);
    await visitor.button('Save').click();
    await visitor.sees('.value pre', 'new');
    expect([await kv.get(`${prefix}1041`), await kv.get(`${prefix}1042`)]).toEqual(['kept', 'new']);

    const link = visitor.page.locator('.rows').getByRole('link', { name: `${prefix}1042` });
    const [line, end] = [await link.boundingBox(), await link.getByText('1042', { exact: true }).boundingBox()];
    expect(end!.width).toBeGreaterThan(20);
    expect(end!.x + end!.width).toBeLessThanOrEqual(line!.x + line!.width + 1);
  });

  it('formats JSON, and edits a value without losing its deadline or a concurrent change', async () => {
    const { kv } = cluster.client;
    const [key, field] = ['seats/7', visitor.page.getByLabel('New value')];
    await kv.put(key, '{"id":12345678901234567890,"name":"<img src=x>"}', { ttlMs: 3_600_000 });
    const { expiresAt } = (await kv.getEntry(key)) ?? {};
    await visitor.open('store?prefix=seats/&key=seats/7');
    await visitor.sees('.rows tbody', /\d\d\smin/);
    await visitor.sees('.value dl', /Expires.*in \d\d\smin/);
    expect(await visitor.text('.value pre')).toBe('{\n  "id": 12345678901234567890,\n  "name": "<img src=x>"\n}');
    await visitor.button('Edit').click();
    await field.fill('');
    // Digits and the slash are shortcuts outside the field.
    await field.pressSequentially('1/2');
    await visitor.sees('.value .notice', 'this text is not');
    expect(await visitor.inaccessible()).toEqual([]);
    await visitor.button('Save').click();
    await visitor.button('Yes, replace the JSON').waitFor();
    expect(await kv.get(key)).toContain('"id"');
    await visitor.button('Yes, replace the JSON').click();
    await visitor.button('Edit').waitFor();
    await visitor.sees('.value pre', '1/2');
    expect(await kv.getEntry(key)).toMatchObject({ value: '1/2', expiresAt });

    await visitor.button('Edit').click();
    await field.fill('mine');
    await kv.put(key, 'theirs');
    await visitor.sees('.value pre', 'theirs');
    await visitor.button('Save').click();
    await visitor.sees('.value .conflict', 'nothing was written');
    expect([await kv.get(key), await field.inputValue()]).toEqual(['theirs', 'mine']);
  });

  it('edits a binary value byte for byte, and deletes only the version that the visitor has seen', async () => {
    const { kv } = cluster.client;
    const value = Buffer.from([0xff, 0, 13, 10, ...Buffer.from('\\x41键')]);
    await kv.put('seats/8', value);
    await visitor.open('store?prefix=seats/&key=seats/8');
    await visitor.sees('.value pre', '键');
    await visitor.button('Edit').click();
    const field = visitor.page.getByLabel('New value');
    await field.fill(`${await field.inputValue()}!`);
    await visitor.button('Save').click();
    await visitor.sees('.value pre', '键!');
    expect(await kv.getBytes('seats/8')).toEqual(Buffer.concat([value, Buffer.from('!')]));

    await visitor.button('Delete').click();
    await kv.put('seats/8', 'newer');
    await visitor.sees('.value pre', 'newer');
    await visitor.button('Yes, delete the key').click();
    await visitor.sees('.value .conflict', 'nothing was written');
    for (const name of ['Delete', 'Yes, delete the key']) await visitor.button(name).click();
    await visitor.sees('.value', 'This key does not exist.');
    expect(await kv.get('seats/8')).toBeUndefined();
  });

  it('shows a collection as a table, queries an index, and follows one record', async () => {
    const issues = await cluster.client.collection('issues', { key: ['id'], indexes: { byStatus: ['status', 'at'] } });
    await cluster.client.transaction(async (tx) => {
      for (let id = 1; id <= 30; id++) {
        const [status, at] = [id % 2 === 0 ? 'open' : 'closed', new Date(Date.UTC(2030, 0, id))];
        await issues.in(tx).insert({ title: `a <img src=x> ${'long '.repeat(99)}`, id, status, at, views: 2n ** 64n });
      }
    });
    const link = (name: string) => visitor.page.getByRole('link', { name, exact: true });
    await visitor.open('collections');
    await visitor.sees('.found', '30 records');
    await link('Next page →').click();
    await visitor.sees('tbody tr:first-child', /^26"a <img src=x>.*…open2030-01-26T.*18446744073709551616n$/);
    await link('byStatus').click();
    await visitor.page.getByLabel('at', { exact: true }).fill('>= 2030-01-26');
    await visitor.button('Show').click();
    await visitor.sees('.collection .invalid-argument', 'status');
    await visitor.page.getByLabel('status').fill('open');
    await visitor.button('Show').click();
    await visitor.sees('.found', /^3 records/);
    await link('Descending').click();
    await visitor.sees('tbody tr:first-child', /^30/);
    expect(await visitor.page.locator('tbody a').allTextContents()).toEqual(['30', '28', '26']);
    await link('28').click();
    await visitor.sees('.value pre', '"$date": "2030-01-28T');
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await issues.delete({ id: 28 });
    await visitor.sees('.value', 'This record does not exist.');
  });

  it('queries a collection by a condition and a sort, shows the plan, and scans only if allowed', async () => {
    const { page } = visitor;
    const ask = async (condition: string, sort: string): Promise<void> => {
      await page.getByLabel('Condition').fill(condition);
      await page.getByLabel('Sort').fill(sort);
      await visitor.button('Show').click();
    };
    await visitor.open('collections?name=issues');
    await page.getByRole('link', { name: 'Next page' }).click();
    await ask('{"status":{"$oneOf":["open","<img src=x>"]},"id":{"$lt":7}}', 'id:desc');
    await visitor.sees('.found', /^3 records/);
    expect(await page.locator('tbody a').allTextContents()).toEqual(['6', '4', '2']);
    await visitor.sees('.plan', /byStatus.*"<img src=x>".*Filters afterwards.*\$lt.*Sorts in memoryid/);
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await page.getByLabel('Index').selectOption('key');
    await ask('{"status":"open"}', '');
    await visitor.sees('.plan', /key.*the whole index/);
    await ask('{"id":{"$in":[1]}}', '');
    await visitor.sees('.collection .invalid-argument', '"$in" is no operator');

    const logs = await cluster.client.collection('logs', { key: ['id'] });
    for (let from = 0; from < 11_000; from += 1_000)
      await cluster.client.transaction((tx) =>
        Promise.all(Array.from({ length: 1_000 }, (_, at) => logs.in(tx).put({ id: from + at, n: from + at }))),
      );
    await visitor.open('collections?name=logs&condition={"n":10999}');
    await visitor.sees('.collection .notice', 'or tick "Allow a scan"');
    await visitor.sees('.plan', 'declare the index byN');
    await page.getByLabel('Allow a scan').check();
    await visitor.button('Show').click();
    await visitor.sees('.found', /^1 record/);
  });

  it('names the caller of a scan in Top and among the slow queries', async () => {
    const { consensus: endpoints, certsDir = '' } = cluster.ready;
    await using reports = await persistently(() => connect({ endpoints, certsDir, name: '<b>reports' }));
    const scan = (await reports.collection('logs')).find({ n: 'hunter2' }, { scan: true });
    await persistently(() => cluster.client.etcd.write(ADMIN.ChangeSettings, { slowQueryMs: 0 }));
    for (let at = 0; at < 20; at++) await scan.count();
    await visitor.open('top?last=hour&sort=examined');
    await visitor.sees('.callers tbody tr:first-child', /root.*<b>reports.*logs.*count where n = \?.*byN/);
    await visitor.sees('.slow', /<b>reports.*11,000 examined/);
    expect(await visitor.text('main')).not.toContain('hunter2');
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await visitor.page.getByRole('link', { name: 'Application' }).click();
    await visitor.sees('.callers tbody tr:first-child', /^application <b>reports \d/);
  });

  it('adds up the elements of records by day, and keeps the report when the condition changes', async () => {
    const { page } = visitor;
    const sales = await cluster.client.collection('sales', { key: ['id'] });
    const lines = [0.1, 0.2].map((price) => ({ product: '<img src=x>', price }));
    await sales.insertMany([1, 2].map((id) => ({ id, at: new Date('2030-01-31T20:00:00Z'), lines })));
    await visitor.open('collections?name=sales');
    await visitor.sees('.collection h2', 'sales');
    await page.locator('.totals summary').click();
    await page.getByLabel('Group by').fill('dayOf(at,Asia/Shanghai), lines.product');
    await page.getByLabel('Sum').fill('lines.price');
    await page.getByLabel('For each element of').fill('lines');
    await visitor.button('Add up').click();
    await visitor.sees('.totals tbody', /2030-02-01.*<img src=x>.*4\s*0\.6$/);
    await page.getByLabel('Condition').fill('{"id":1}');
    await visitor.button('Show').click();
    await visitor.sees('.totals tbody', /2\s*0\.3$/);
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await page.getByLabel('Group by').fill('dayOf(at,Mars)');
    await visitor.button('Add up').click();
    await visitor.sees('.totals .invalid-argument', '"Mars" is unknown');
  });

  it('lists the rules of a collection, and saves a record against its shape only when asked to', async () => {
    const { page } = visitor;
    const shape = { type: 'object', properties: { name: { type: 'string' } } };
    const references = { whole: ref('parts', { id: 'whole' }, { onDelete: 'cascade' }) };
    const checks = { inStock: { left: gte(0) } };
    const parts = await cluster.client.collection('parts', { key: ['id'], shape, checks, references });
    await parts.put({ id: 1, name: 'nut', left: 1 });
    await visitor.open('collections?name=parts&record={"id":1}');
    await page.getByText('Rules', { exact: true }).click();
    await visitor.sees('.rules', /Check inStock.*Reference whole.*deleting a parent deletes.*Shape/);
    await visitor.button('Edit').click();
    const save = async (record: object): Promise<void> => {
      await page.getByLabel('New value').fill(JSON.stringify({ id: 1, left: 1, ...record }));
      await visitor.button('Save').click();
    };
    await save({ left: -1 });
    await visitor.sees('.value .notice', /breaks a check.*inStock/);
    expect(await page.getByLabel('Save raw').count()).toBe(0);
    await save({ name: 7 });
    await visitor.sees('.value .notice', "does not fit the collection's shape");
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await page.getByLabel('Save raw').check();
    await save({ name: 7, whole: 2 });
    await visitor.sees('.value .notice', /refers to one that does not exist.*reference whole/);
    await save({ name: 7 });
    await visitor.button('Edit').waitFor();
    expect(await parts.get({ id: 1 })).toEqual({ id: 1, name: 7, left: 1 });
    await parts.drop();
  });

  it('edits a record of a collection without losing its types, its deadline or a concurrent change', async () => {
    const indexes = { byMail: { fields: ['mail'], unique: true } };
    const people = await cluster.client.collection('people', { key: ['id'], indexes });
    const key = { id: 2n ** 64n + 1n };
    const kept = {
      ...key,
      at: new Date(1),
      bytes: [Buffer.from([255]), new Uint8Array([0])],
      text: '</textarea>\r\n\\x41\u202e\u200d\u{e0001}\ud800',
      other: [-0, 1e20, { $date: 'no date' }],
    };
    await people.insert({ mail: 'ada', gone: 1, ...kept }, { ttlMs: 1e9 });
    await people.insert({ id: 2, mail: 'bob', long: 'x'.repeat(50_000) });
    const before = await people.getEntry(key);
    const editor = visitor.page.getByLabel('New value');
    await visitor.open('collections?name=people&record={"id":2}');
    await visitor.sees('.value', 'too large for the editor');
    await visitor.page.getByRole('link', { name: `${key.id}n` }).click();
    await visitor.button('Edit').click();
    await visitor.sees('.value', "Only the collection's rules check this edit");
    const draft = await editor.inputValue();
    const save = async (old: string | RegExp, text: string): Promise<void> => {
      await editor.fill(draft.replace(old, text));
      await visitor.button('Save').click();
    };
    await save('ada', 'bob');
    await visitor.sees('.value .notice', /Another record has this value.*byMail/);
    await save(String(key.id), '3');
    await visitor.sees('.value .notice', 'cannot change the key');
    await save('"ada"', 'ada');
    await visitor.sees('.value .notice', 'is not JSON');
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await save('"gone": 1', '"gone": {"$inc":1}');
    await visitor.sees('.value .notice', 'has no operators');
    await save(/ada",\s+"gone": 1/, 'eve"');
    await visitor.sees('.value pre', '"eve"');
    expect(await people.findOne({ mail: 'eve' })).toStrictEqual({ mail: 'eve', ...kept });
    expect((await people.getEntry(key))?.expiresAt).toEqual(before?.expiresAt);

    await visitor.button('Edit').click();
    await people.update(key, { mail: 'theirs' });
    await visitor.sees('.value pre', 'theirs');
    await save('ada', 'mine');
    await visitor.sees('.value .conflict', 'nothing was written');
    expect(await editor.inputValue()).toContain('mine');
    expect(await people.get(key)).toMatchObject({ mail: 'theirs' });
    const version = String((await people.getEntry(key))?.version);
    await people.delete(key);
    const late = { collection: 'people', key: `{"id":{"$bigint":"${key.id}"}}`, version, text: draft };
    expect(await answerTo('saveRecord', late)).toEqual({ result: { done: false } });
  });

  it('a user who may read one collection sees only that one in the list, and cannot edit it', async () => {
    const hidden = await cluster.client.collection('salaries', { key: ['id'] });
    await cluster.addUser('ida', { kind: 'store', prefix: collectionPrefix('issues'), use: 'read' });
    await switchTo('ida');
    await visitor.open('collections');
    await visitor.sees('.found', '29 records');
    expect(await visitor.page.locator('.collection-list a').allTextContents()).toEqual(['issues']);
    await visitor.open('collections?name=issues&record={"id":1}');
    await visitor.button('Edit').click();
    await visitor.page.getByLabel('New value').fill('{"id":1}');
    await visitor.button('Save').click();
    await visitor.sees('.value .notice', 'You lack the right');
    await hidden.drop();
    await switchTo('admin');
  });

  it('shows queues and schedules, and retries and deletes dead letters', async () => {
    const { queues } = cluster.client;
    const name = 'mail\n<b>&';
    await cluster.populateQueues(name);
    await visitor.open('queues');
    await visitor.sees('.schedules tr', /nightly.*0 3 1 1 \*.*Asia\/Shanghai/);
    await visitor.page.locator('.queue-list .dead', { hasText: '3' }).click();
    await visitor.sees('.messages .subject', 'mail\\x0a<b>&');
    await visitor.sees('.letters', /^3 messages with this error.*no mailbox <img src=x>.*1 attempt.*"to": "ada"/s);
    expect(await visitor.page.locator('.letters .record:visible').count()).toBe(1);
    await visitor.page.getByText('Show 2 more').click();
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await visitor.page.locator('.record', { hasText: 'ada' }).getByRole('button', { name: 'Retry' }).click();
    await visitor.sees('.queue-list .dead', '2');
    for (const label of ['Delete all', 'Yes, delete all dead letters']) await visitor.button(label).click();
    await visitor.sees('.messages', 'No message is in this state.');
    expect(await queues.peek(name)).toMatchObject([{ state: 'waiting', data: { to: 'ada' } }, { state: 'delayed' }]);
  });

  it("keeps the rows of queues apart from the user's keys", async () => {
    await visitor.open('store?prefix=s');
    await visitor.sees('.rows', 'slow/1');
    for (const panel of ['.rows', '.prefixes']) expect(await visitor.text(panel)).not.toContain('synod/');
    await visitor.open('store?prefix=synod/queues/');
    await visitor.sees('.rows', 'the prefix is reserved for queues');
  });

  it('pauses and limits a queue, adds, finds and deletes messages, and runs and removes a schedule', async () => {
    const { queues } = cluster.client;
    const { page } = visitor;
    const press = async (...labels: string[]): Promise<void> => {
      for (const name of labels) await page.getByRole('button', { name, exact: true }).click();
    };
    await visitor.open('queues?queue=reports');
    await press('Pause', 'Run now', 'Yes, run');
    await visitor.sees('.queue-list', /reports\s*paused/);
    await visitor.sees('.messages .record', 'nightly@');
    await press('Delete', 'Yes, delete the message', 'Remove', 'Yes, remove');
    await visitor.sees('.schedules', 'There is no schedule.');
    await visitor.sees('.messages', 'No message is in this state.');
    for (const summary of await page.locator('.folded-form summary').all()) await summary.click();
    const fields = { 'key-max': '5', json: '20', id: 'a', priority: '-1', resultTtlMs: '60000' };
    for (const [name, value] of Object.entries(fields)) await page.fill(`.queue-controls [name=${name}]`, value);
    await page.getByLabel('Message id').fill('a');
    await press('Save', 'Enqueue', 'Find');
    await visitor.sees('.found', /Waiting.*priority -1/s);
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    const worker = queues.work<number>('reports', ({ data }) => data + 1);
    await press('Resume');
    await visitor.sees('.found', /Done.*21/s);
    await worker.close();
    expect(await queues.settings('reports')).toEqual({ paused: false, perKey: { rate: { max: 5, perMs: 1_000 } } });
  });

  it('shows and edits the data of the namespace that the menu names', async () => {
    const { consensus: endpoints, certsDir = '' } = cluster.ready;
    await using staging = await persistently(() => connect({ endpoints, certsDir, namespace: 'staging' }));
    await persistently(() => staging.kv.put('trial/theme', 'dark'));
    await persistently(() => staging.coordination.put('trial/flag', 'on'));
    await persistently(() => staging.queues.enqueue('trial-mail', 1));
    await persistently(() => staging.collection('trials', { key: ['id'] }));
    await persistently(() => staging.locks.acquire('trial-lock'));
    // The pages also show hot keys and leases, which belong to the whole cluster.
    const listed = async (name: string, namespace?: string) =>
      JSON.stringify(await answerTo(name, { prefix: '', from: '', namespace }));
    for (const name of ['keys', 'locks', 'rows', 'prefixes', 'collections', 'queues']) {
      expect(await listed(name)).toMatch(/^\{"result":(?!.*trial)/);
      expect(await listed(name, 'staging')).toMatch(/^\{"result":(?!.*(orders|config|deploy)).*trial/);
    }

    await visitor.open('queues');
    const choose = async (name: string, address: RegExp) => {
      await visitor.page.getByLabel('Namespace').selectOption(name);
      await visitor.page.waitForURL(address);
    };
    await choose('staging', /\?namespace=staging#queues$/);
    await visitor.sees('main', 'trial-mail');
    await visitor.open('collections');
    await visitor.sees('main', 'trials');
    await visitor.open('coordination');
    await visitor.sees('.locks tr', /^trial-lock.*holds/);
    await visitor.page.getByRole('link', { name: 'trial/flag', exact: true }).click();
    await visitor.sees('.history', 'on');
    await visitor.open('store');
    await visitor.sees('main', /trial\/theme.*dark/);
    expect(await visitor.inaccessible()).toEqual([]);
    await answerTo('addRow', { key: 'added', text: 'here', namespace: 'staging' });
    expect(await staging.kv.get('added')).toBe('here');
    await choose('', /\/#store$/);
  });

  it('shows sizes and a full quota in both languages, with names as text, and is not green meanwhile', async () => {
    const { etcd } = cluster.client;
    const shape = { key: ['id'], indexes: { byDay: ['day'] } };
    const notes = await persistently(() => cluster.client.collection('notes', shape));
    await persistently(() => notes.put({ id: 1, day: 'hunter2' }));
    const { consensus: endpoints, certsDir = '' } = cluster.ready;
    await using staging = await persistently(() => connect({ endpoints, certsDir, namespace: 'staging' }));
    await persistently(() => staging.kv.put('<b>large/1', 'hunter2'.repeat(9_000)));
    await persistently(() => etcd.write(ADMIN.SetQuota, { namespace: 'staging', bytes: 1_024 }));
    await visitor.open('usage');
    await visitor.sees('.sizes tr', /^collection logs [\d.,]+\s[KM]iB/);
    await visitor.sees('.sizes tr', 'namespace staging keys <b>large/');
    await visitor.sees('.unused tr', 'collection notes index byDay');
    await visitor.sees('.quota.full', /^staging full/);
    await visitor.sees('.verdict:not(.up)', 'The namespace staging has used up its quota');
    expect(await visitor.text('main')).not.toContain('hunter2');
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await visitor.button('中文').click();
    await visitor.page.locator('.sizes').getByRole('link', { name: '索引' }).click();
    await visitor.sees('.sizes tr', '集合 notes 索引 byDay');
    await visitor.sees('.quota.full', '已满');
    await visitor.button('English').click();
    await persistently(() => etcd.write(ADMIN.RemoveQuota, { namespace: 'staging' }));
  });

  it("shows a job's tasks, its logs, and a failed record with the source line", async () => {
    await persistently(() => cluster.client.kv.put('orders/999', 'rotten'));
    const id = await cluster.submit('orders/');
    await visitor.open('jobs');
    await visitor.page.getByRole('link', { name: id }).click();
    await visitor.sees('.records', /2 × .*orders\.ts:6:\d+.*this order is rotten.*orders\/107/);
    await visitor.sees('.job-logs', 'reading fruit 1');
    await visitor.sees('.timeline .lane:has(.map.finished):has(.reduce.finished)', 'mapreduce-worker-1');
    expect(await visitor.inaccessible()).toEqual([]);
  });

  it('cancels a job', async () => {
    const id = await cluster.submit('slow/');
    await visitor.open(`jobs?job=${id}`);
    await visitor.button('Cancel job').click();
    await visitor.button('Yes, cancel it').click();
    await visitor.sees('.job', 'cancelled by user admin');
  });

  it("shows a worker's memory and log, which a master fetches", async () => {
    await visitor.open('nodes?node=mapreduce-worker/mapreduce-worker-1');
    await visitor.sees('.measurements .reading', /\d\sMiB/);
    await visitor.sees('.log li', 'listening');
    await visitor.sees('.node-list tr.chosen', /MiB.*iB \/ .*iB.*\d\sm?s/);
    expect(await visitor.inaccessible()).toEqual([]);
  });

  it('draws the ring, and locates a key, a record and a queue on it', async () => {
    const { page } = visitor;
    const shard = cluster.client.store.routing.shardOf(ODD_KEY.bytes);
    await visitor.open('overview');
    await page.getByLabel('Key to locate').fill(ODD_KEY.text);
    await visitor.button('Locate').click();
    await visitor.sees('.way dl', `murmur3("${ODD_KEY.text}")`);
    await visitor.sees('.way dl', `mod 16384 = ${slotOf(ODD_KEY.bytes)}Shard${shard} (`);
    await visitor.sees('.way tbody', /^storage-shard-1\d+leader$/);
    // The dot stands at the position that the coordinator names.
    const position = Number(await visitor.text('.way dl div:last-child dd'));
    const dot = await page.locator(`.ring [data-shard="${shard}"]`).getAttribute('transform');
    const [x = 0, y = 0] = (dot?.match(/-?[\d.]+/g) ?? []).map(Number);
    expect((Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1).toBeCloseTo(position / 2 ** 32, 3);
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);

    await persistently(() => cluster.client.collection('places', { key: ['id'] }));
    await page.getByRole('link', { name: 'Record', exact: true }).click();
    await page.getByLabel('Collection', { exact: true }).fill('places');
    await page.getByLabel('Key as JSON').fill('{"id":1}');
    await visitor.button('Locate').click();
    await visitor.sees('.way', /Shard16 \(collections\).*Records are not hashed/);
    await visitor.open('shards?kind=queue&name=mail');
    await visitor.button('中文').click();
    await visitor.sees('.way', /synod\/queues\/mail\/settings.*负责分发消息/);
    await visitor.button('English').click();
  });

  it('shows the spans of the shards, and a split until it has ended', async () => {
    const { etcd } = cluster.client;
    await persistently(() => etcd.write(ADMIN.ChangeSettings, { paused: true }));
    await persistently(() => etcd.write(ADMIN.SplitShard, { shard: 0, slot: 100 }));
    await visitor.open('shards');
    await visitor.sees('.shard-list tbody tr:first-child', 'slots 100–1023 splitting from shard 0');
    expect(await visitor.inaccessible()).toEqual([]);
    await persistently(() => etcd.write(ADMIN.ChangeSettings, { paused: false }));
    await visitor.sees('.shard-list tbody tr:first-child', 'slots 0–99');
  });

  it("draws a request's story with its failure and a silent node, and takes an odd id as text", async () => {
    const { page } = visitor;
    await cluster.trace('<b>paid', async ({ coordination, etcd }) => {
      await persistently(() => coordination.put('traced', '1'));
      await expect(etcd.read(AUTH.UserGet, { name: 'nobody' })).rejects.toThrow('not found');
    });
    await visitor.open('overview');
    await page.keyboard.press('9');
    await page.getByLabel('Trace id').fill('<b>paid');
    await page.keyboard.press('Enter');
    await visitor.sees('.story .subject', '_b_paid');
    expect(page.url()).toContain('#traces?id=%3Cb%3Epaid');
    await visitor.sees('.story li.failed', /^consensus-\d.*failed: /);
    await visitor.sees('.story .notice', new RegExp(`may lack steps. No answer came from [^.]*${killed}`));
    const boxOf = async (text: RegExp, part: string) =>
      (await page.locator('.story li', { hasText: text }).first().locator(part).boundingBox())!;
    const [proposal, apply] = [/^consensus-\dproposes instance/, /^consensus-\dapplies instance.*ms$/];
    expect((await boxOf(apply, '[lang]')).x).toBeGreaterThan((await boxOf(proposal, '[lang]')).x);
    expect((await boxOf(apply, 'i')).x).toBeGreaterThan((await boxOf(proposal, 'i')).x);
    expect([await visitor.inaccessible(), await visitor.overflow()]).toEqual([[], 0]);
    await visitor.open('traces?id=unknown');
    await visitor.sees('.story .notice', 'No node has a step with this id');
  });

  it('shows an operator measurements and buttons, but no logs and no keys', async () => {
    await visitor.open('nodes?node=mapreduce-worker/mapreduce-worker-1');
    await switchTo('olga');
    await visitor.sees('.log .notice', 'You lack the right');
    await visitor.button(`Start ${killed}`).click();
    await visitor.sees('.verdict', 'All 7 nodes answer');
    await persistently(() => cluster.client.kv.get('vault/gold'));
    expect(await answerTo('activity', {})).toMatchObject({ result: { hotKeys: [], missing: [] } });
    expect(await answerTo('findings', {})).toMatchObject({ result: { examination: { isRoot: false } } });
    expect(await answerTo('row', { key: 'vault/gold' })).toMatchObject({ failure: { kind: 'permission-denied' } });
  });

  it('shows another user only their own keys, until the user is removed', async () => {
    await switchTo('ann');
    await visitor.sees('.node-list .notice', 'Measurements need the right');
    expect(await visitor.text('main')).not.toMatch(/MiB|Kill/);
    const node = 'storage-shard/storage-shard-1';
    const forbidden = {
      nodeAction: { node, action: 'kill' },
      nodeLog: { node },
      rates: { rangeMs: 60_000 },
      watches: {},
      findings: {},
      deadGroups: { queue: 'mail' },
      locate: { kind: 'key', name: 'vault/gold', scope: '' },
      records: { collection: 'issues', index: 'key', where: [], reverse: false, from: '' },
      recordPlan: { collection: 'issues', index: '', condition: '', sort: '', scan: false },
      queues: {},
      messages: { queue: 'mail', state: 'dead' },
      pauseQueue: { queue: 'mail', paused: true },
      deadLetters: { queue: 'mail', action: 'purge' },
    };
    for (const [name, request] of Object.entries(forbidden))
      expect([name, await answerTo(name, request)]).toMatchObject([name, { failure: { kind: 'permission-denied' } }]);
    expect(await answerTo('story', { id: '<b>paid', inFull: false })).toMatchObject({ result: { steps: [] } });
    await visitor.open('store');
    await visitor.sees('.rows .notice', 'You lack the right');
    await visitor.open('shards?name=orders/100');
    await visitor.sees('.way', 'murmur3("orders/100")');
    await visitor.open('store?prefix=orders/');
    await visitor.sees('.rows', 'orders/100');
    await visitor.open('top?by=user&last=hour');
    await visitor.sees('.callers', /only your own calls.*user ann/);
    expect(await visitor.text('main')).not.toMatch(/root|admin|reports/);
    await visitor.open('usage');
    await visitor.sees('.sizes', /only the data that you may read.*keys orders\//);
    expect(await visitor.text('main')).not.toMatch(/vault|logs|staging|notes/);
    await visitor.sees('.verdict:not(.up)', 'To see an overload');
    const read = { key: 'orders/100', version: String((await cluster.client.kv.getEntry('orders/100'))?.version) };
    for (const name of ['saveRow', 'deleteRow'])
      expect(await answerTo(name, { ...read, text: '', escaped: false })).toMatchObject({
        failure: { kind: 'permission-denied' },
      });
    expect(await cluster.client.kv.get('orders/100')).toBe('fruit 0');
    await cluster.client.etcd.write(AUTH.UserDelete, { name: 'ann' });
    await visitor.sees('h1', 'Sign in');
  });

  it('pauses a node, which then falls silent', async () => {
    await visitor.signIn('admin', PASSWORD);
    await visitor.open('overview');
    await visitor.button('Pause txn-coordinator-1').click();
    await visitor.sees('[data-node=txn-coordinator-1][data-health=silent]', 'paused');
  });
});
