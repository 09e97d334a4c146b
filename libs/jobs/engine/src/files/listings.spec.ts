// Searches of a data lake, against a server that lists as S3 does.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { S3Files } from '@synod/files';
import type { FolderFilter } from '../settings/folder-filter';
import { findFiles } from './glob-walk';

const DAYS = Array.from({ length: 365 }, (_, day) => new Date(Date.UTC(2026, 0, day + 1)).toISOString().slice(0, 10));
const YEAR = DAYS.flatMap((day) => Array.from({ length: 24 }, (_, hour) => `t/day=${day}/hour=${hour}/rows.csv`));

let keys: string[] = [];
let prefixes: string[] = [];
let s3: S3Files;
const server = createServer(({ url = '' }, response) => {
  const query = new URLSearchParams(url.split('?')[1]);
  const prefix = query.get('prefix');
  if (prefix === null) {
    response.writeHead(404).end();
    return;
  }
  if (!query.has('max-keys')) prefixes.push(prefix);
  const cut = (key: string): string =>
    (query.has('delimiter') && key.slice(0, key.indexOf('/', prefix.length) + 1)) || key;
  const all = [...new Set(keys.filter((key) => key.startsWith(prefix)).map(cut))].sort();
  const start = Number(query.get('continuation-token'));
  const end = start + Number(query.get('max-keys') ?? 1_000);
  const entries = all
    .slice(start, end)
    .map((key) =>
      key.endsWith('/')
        ? `<CommonPrefixes><Prefix>${key}</Prefix></CommonPrefixes>`
        : `<Contents><Key>${key}</Key><Size>1</Size></Contents>`,
    );
  const next = `<IsTruncated>${end < all.length}</IsTruncated><NextContinuationToken>${end}</NextContinuationToken>`;
  response.end(`<ListBucketResult>${next}${entries.join('')}</ListBucketResult>`);
});

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  s3 = new S3Files(() => ({ endpoint, region: 'r', virtualHosts: false, accessKeyId: 'i', secretAccessKey: 's' }));
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

async function find(objects: string[], glob: string, where?: FolderFilter): Promise<string[]> {
  [keys, prefixes] = [objects, []];
  const { files } = await findFiles(s3, `s3://lake/${glob}`, () => Promise.resolve(), { where });
  return files.map(({ document }) => document.toString());
}

it.each<[string, FolderFilter, number, number]>([
  ['t', {}, 8_760, 9],
  ['t/*/*/*.csv', {}, 8_760, 10],
  ['t', { hour: [3, '4'] }, 730, 10],
  ['t', { day: '2026-03-01' }, 24, 2],
  ['t', { day: { min: '2026-03-01', max: '2026-03-31' }, hour: { max: 9 } }, 310, 2],
])('in a year of hourly folders, %s where %j finds %i files with %i listings', async (glob, where, files, listings) => {
  expect(await find(YEAR, glob, where)).toHaveLength(files);
  expect(prefixes).toHaveLength(listings);
});

it('a glob lists only its prefix, and looks for a manifest', async () => {
  expect(await find(YEAR, 't/day=2026-02-*/**')).toHaveLength(28 * 24);
  expect(prefixes).toEqual(['t/day=2026-02-', 't/_', 't/day=2026-02-']);
});

it.each(['t', 't/o/part-*'])('%s leaves out the parts of an unfinished commit', async (glob) => {
  expect(await find(['t/o/_synod-commit', 't/o/part-00000', 't/o/part-x', 't/.o/a'], glob)).toEqual([
    expect.stringMatching(/part-x$/),
  ]);
});

it.each<[string, FolderFilter, string]>([
  ['t', { dya: 1 }, 'lies in no folder "dya=…"'],
  ['typo/day=1/*', { day: 2 }, 'there is no folder'],
])('%s where %j is refused', async (glob, where, message) => {
  await expect(find(['t/day=1/a'], glob, where)).rejects.toThrow(message);
});

it.each(['t', 't/day=1'])('%s has no files if where skips all its folders', async (glob) => {
  expect(await find(['t/day=1/a'], glob, { day: 2 })).toEqual([]);
});

it('a finished output without parts has no files, but an unfinished one is refused', async () => {
  expect(await find(['t/_SUCCESS'], 't')).toEqual([]);
  await expect(find(['t/_synod-commit', 't/part-00000'], 't')).rejects.toThrow('no file matches');
});

it.each([
  ['a Delta', 'db/t/_delta_log/0.json', 'db/t/y=1/p.parquet'],
  ['a Hudi', 'db/t/.hoodie/hoodie.properties', 'db/t/2026/01/p.parquet'],
  ['an Iceberg', 'db/t/metadata/v1.metadata.json', 'db/t/data/y=1/p.parquet'],
])('%s table is refused from above and from inside, but not one of its files', async (format, log, file) => {
  for (const glob of ['db', 'db/t', 'db/t/**/*.parquet', file.replace('.parquet', '*')])
    await expect(find([log, file], glob)).rejects.toThrow(`s3://lake/db/t/ is ${format} table`);
  expect(await find([log, file], file)).toEqual(['p.parquet']);
});

it('a folder named metadata alone is no table', async () => {
  expect(await find(['t/metadata/a.json', 't/data/p.parquet'], 't')).toHaveLength(2);
});
