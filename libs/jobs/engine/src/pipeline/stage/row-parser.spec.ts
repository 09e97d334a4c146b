import { defineJob, definePipeline, runLocal } from '../../jobs';

async function rowsOf(files: Record<string, string>, options: object = {}): Promise<unknown[]> {
  const pipeline = definePipeline(({ read }) => read({ files: 'in', ...options }).write({ folder: 'out' }));
  return (await runLocal(pipeline, { in: files })).outputs['out']!;
}

describe('an empty cell of CSV', () => {
  const files = { 'a.csv': 'id,mail,name\n1,,x\n2,"",\n3,,é\n' };

  it('is null in a row without quotes, and empty text with them', async () => {
    expect(await rowsOf(files)).toEqual([
      { id: '1', mail: null, name: 'x' },
      { id: '2', mail: '', name: null },
      { id: '3', mail: null, name: 'é' },
    ]);
  });

  it('is empty text in a column of strings that may not be null', async () => {
    expect(await rowsOf(files, { columns: { mail: 'string', name: 'string?' } })).toEqual([
      { mail: '', name: 'x' },
      { mail: '', name: null },
      { mail: '', name: 'é' },
    ]);
  });

  it('is empty text in a plain job', async () => {
    const mails: unknown[] = [];
    const job = defineJob({
      input: { files: 'a.csv' },
      map: ({ data }) => void mails.push((data as { mail: unknown }).mail),
    });
    await runLocal(job, files);
    expect(mails).toEqual(['', '', '']);
  });
});

describe('JSON', () => {
  it('gives a declared column the digits of the file', async () => {
    const files = { 'a.jsonl': '{"price":1.10,"other":12345678901234567.89}\n' };
    expect(await rowsOf(files, { columns: { price: 'string' } })).toEqual([{ price: '1.10' }]);
    await expect(rowsOf(files)).rejects.toThrow("in 'other' would become 12345678901234568; give the column the type");
  });

  const orders = { 'a.jsonl': '{"id":1}\n{"id":2}\n', 'b.json': '[{"id":3},{"id":4,"refund":null}]' };

  it('fails the pipeline if no record has a declared column', async () => {
    await expect(rowsOf(orders, { columns: { id: 'integer', refnud: 'integer?' } })).rejects.toThrow(
      'no JSON record of the input has the column "refnud"',
    );
  });

  it('may have a column in one record only, an optional column in none, or no records', async () => {
    expect(await rowsOf(orders, { columns: { refund: 'integer?' } })).toHaveLength(4);
    expect(await rowsOf(orders, { columns: { tip: 'integer?' }, optionalColumns: ['tip'] })).toHaveLength(4);
    expect(await rowsOf({ 'a.json': '[]' }, { columns: { tip: 'integer?' } })).toEqual([]);
  });

  it('gets null for an optional column that it lacks', async () => {
    const rows = await rowsOf({ 'a.jsonl': '{"id":1}\n{"tip":2}\n' }, { optionalColumns: ['tip'] });
    expect(rows).toEqual([{ id: 1, tip: null }, { tip: 2 }]);
  });

  it('adds no counter for its columns', async () => {
    const pipeline = definePipeline(({ read }) =>
      read({ files: 'in', columns: { id: 'integer' } }).write({ folder: 'out' }),
    );
    const { counters } = await runLocal(pipeline, { in: orders });
    expect(Object.keys(counters).filter((name) => name.includes('absent'))).toEqual([]);
  });
});
