import { inMemory } from '../testing/memory-collections';
import { hasWords } from './operators';
import { relevance } from './orders';

const BY_WORDS = { byWords: { words: ['text'] } } as const;
const words = (count: number, stem: string) =>
  Array.from({ length: count }, (_, at) => stem + at.toString(36)).join(' ');

it.each([
  ['红色连衣裙', '红色纯棉连衣裙', true],
  ['红色连衣裙', '连衣裙，红色', true],
  ['红色连衣裙', '蓝色连衣裙', false],
  ['红裙子', '红色裙子', true],
  ['普洱茶', '普洱生茶', true],
  ['普洱茶', '普通绿茶，洱海', false],
  ['上海', '海上', false],
  ['上海大学', '海上大学', false],
  ['iphone手机壳', 'iPhone 15 手机保护壳', true],
  ['赤いワンピース', '赤い綿のワンピース', true],
  ['さくら', 'さく、ら', false],
  ['새상품', '새 상품 교환', true],
  ['안돼요', '결제가 안 돼요', true],
  ['빨간원피스', '빨간 면 원피스', true],
  ['ข้าวผัดกุ้ง', 'ข้าวผัดใส่กุ้ง', true],
])('the search %s finds %s: %s', (text, stored, isFound) =>
  inMemory(async (client) => {
    for (const indexes of [{}, BY_WORDS]) {
      const things = await client.things({ indexes }, [{ id: 1, text: stored }]);
      const query = things.find({ text: hasWords(text) });
      expect([await query.count(), (await query.toArray()).length]).toEqual(isFound ? [1, 1] : [0, 0]);
    }
  })(),
);

it(
  'the where of an index needs all pairs of its text, and such an index hides no record from a search',
  inMemory(async (client) => {
    const where = { text: hasWords('红色连衣裙') };
    const records = [
      { id: 1, text: '红色连衣裙', n: 1 },
      { id: 2, text: '红色纯棉连衣裙', n: 1 },
    ];
    const things = await client.things({ indexes: { red: { fields: ['n'], where, unique: true } } }, records);
    expect((await things.describe()).indexes[0]?.where).toBe('{"text":{"$hasWords":"红色连衣裙"}}');
    expect(await things.find({ ...where, n: 1 }).count()).toBe(2);
  }),
);

it(
  'a pasted text of 2,000 words finds the records that have them all',
  inMemory(async (client) => {
    const text = words(2_000, 'w');
    const things = await client.things({ indexes: BY_WORDS }, [
      { id: 1, text },
      { id: 2, text: text.replace('w0 ', '') },
    ]);
    const query = things.find({ text: hasWords(text, { prefix: true }) }, { sort: relevance(), select: ['id'] });
    expect([await query.count(), await query.toArray()]).toEqual([1, [{ id: 1 }]]);
  }),
);

it(
  'no text makes a search fail',
  inMemory(async (client) => {
    const things = await client.things({ indexes: BY_WORDS }, [{ id: 1, text: 'tea' }]);
    const texts = [
      '',
      ' ',
      '\0',
      '\ud83d',
      'tea\ud83d',
      '*',
      'tea*',
      '"',
      '\\',
      '$relevance',
      '\u0301',
      '\u3099',
      'x'.repeat(100_000),
      '茶'.repeat(100_000),
    ];
    const counts: number[] = [];
    for (const text of texts)
      counts.push(
        (await things.find({ text: hasWords(text, { prefix: true }) }, { sort: relevance() }).page()).records.length,
      );
    expect(counts).toEqual(texts.map((text) => Number(text.startsWith('tea'))));
  }),
);

it(
  'a log of 900 lines is stored, replaced and deleted',
  inMemory(async (client) => {
    const things = await client.things({ indexes: BY_WORDS });
    const logOf = (stem: string) => Array.from({ length: 900 }, (_, line) => words(14, `${stem}${line}x`)).join('\n');
    const found = (word: string) => things.find({ text: hasWords(word) }).count();
    await things.put({ id: 1, text: logOf('a') });
    await things.put({ id: 1, text: logOf('b') });
    expect([await found('a899x0'), await found('b899x0')]).toEqual([0, 1]);
    await things.delete({ id: 1 });
    expect(await things.check()).toMatchObject({ entries: 0, problems: [] });
  }),
);

it(
  'without gaps, a search reads the index that has it as its where, and a bulk change that began so stays done',
  inMemory(async (client) => {
    const [loose, strict] = [{ text: hasWords('红色连衣裙') }, { text: hasWords('红色连衣裙', { gaps: false }) }];
    const records = ['红色连衣裙', '红色纯棉连衣裙'].map((text, id) => ({ id, text }));
    const things = await client.things({ indexes: { red: { fields: ['id'], where: loose } } }, records);
    await expect(things.find(loose, { index: 'red' }).count()).rejects.toThrow('with gaps: false in hasWords');
    expect(await things.find(strict, { index: 'red' }).count()).toBe(1);
    await things.find(strict).updateMany({ isRed: true }, { id: 'red' });
    expect(await things.find(loose).updateMany({ isRed: true }, { id: 'red' })).toMatchObject({
      changed: 1,
      alreadyDone: true,
    });
  }),
);
