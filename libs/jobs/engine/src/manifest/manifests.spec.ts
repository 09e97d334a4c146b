import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { localFiles } from '@synod/files';
import * as fc from 'fast-check';
import { resultFiles } from '../files/result-files';
import { folderForEachTest } from '../sql/testing/query-bench';
import { readIndex } from './attempt-index';
import { escapeFormula, unescapeFormula } from './formulas';
import { foundColumns } from './found-columns';
import { Manifests } from './manifests';
import { encodeManifest, ownTableOf } from './output-manifest';

// These samples must not change: later releases read what this one has written.
const FORMAT_1 = '{"synodOutput":1,"job":"j","parts":[{"name":"part-00000.csv","size":1}]}\n';
const FORMAT_2 =
  '{"synodOutput":2,"job":"j","parts":[{"name":"k=a%2Fb/part-00000.csv","size":1},{"name":"k=c/part-00001.csv","size":1}],"table":{"format":"csv","delimiter":";","escapeFormulas":true,"columns":[{"name":"k"},{"name":"x","type":"decimal(5,2)"}]}}\n';
const INDEX_1 = '{"synodAttempt":1,"partitions":["k=a%2Fb/"],"columns":[{"name":"k","type":"string"}]}';
const FOUND_INDEX_1 =
  '{"synodAttempt":1,"found":{"columns":[{"name":"x","kinds":6,"digits":3,"scale":2},{"name":"on","kinds":8,"digits":0,"scale":0}],"isPartial":false}}';
/** Fields of `FORMATS.outputTable` 1 that `FORMAT_2` lacks. */
const TABLES_1 = [
  '{"synodOutput":1,"job":"j","parts":[{"name":"part-00000","size":1}],"queryColumns":[{"name":"x","type":"decimal(5,2)"},{"name":"y","type":"json","nested":{"fields":[["days",{"item":"date"}],["sums",{"key":"string","value":"bigint"}]]}}]}\n',
  '{"synodOutput":1,"job":"j","parts":[{"name":"part-00000","size":1}],"table":{"format":"jsonl","foundColumns":[{"name":"on","type":"date"}],"copiedCells":{"except":["zip"]}}}\n',
];

const folder = folderForEachTest();
const at = (name: string): string => path.join(folder(), name);
const manifestOf = (name: string): ReturnType<Manifests['ofFile']> =>
  new Manifests(localFiles).ofFile(Buffer.from(at(name)));

function create(manifest: string): void {
  writeFileSync(at('_manifest.json'), manifest);
  for (const { name } of (JSON.parse(manifest) as { parts: { name: string }[] }).parts) {
    mkdirSync(path.dirname(at(name)), { recursive: true });
    writeFileSync(at(name), 'x');
  }
}

it('a manifest of format 1 opens, and an output without partitions keeps that format', async () => {
  create(FORMAT_1);
  const { job, parts, table } = (await manifestOf('part-00000.csv'))!;
  expect([String(encodeManifest({ job, parts })), table]).toEqual([FORMAT_1, undefined]);
});

it('a manifest of format 2 describes the parts in its partitions, and no other file', async () => {
  create(FORMAT_2);
  const manifest = await manifestOf('k=a%2Fb/part-00000.csv');
  const { job, parts } = manifest!;
  expect(String(encodeManifest({ job, parts, table: ownTableOf(manifest)! }))).toBe(FORMAT_2);
  expect(await manifestOf('k=c/part-00000.csv')).toBeUndefined();
});

it.each(TABLES_1)('a manifest keeps the columns of a query and the found columns (%#)', async (frozen) => {
  create(frozen);
  const manifest = await manifestOf('part-00000');
  expect({ synodOutput: 1, ...manifest }).toMatchObject(JSON.parse(frozen) as object);
});

it('an output that lacks a partition is refused', async () => {
  create(FORMAT_2);
  rmSync(at('k=c'), { recursive: true });
  await expect(resultFiles(localFiles, folder())).rejects.toThrow('k=c is missing');
});

it.each([
  [FORMAT_2.replace(':2', ':3'), 'has format 3'],
  [FORMAT_2.replace('k=c/', '../'), 'is damaged'],
  [FORMAT_2.replace('decimal(5,2)', 'money'), 'is damaged'],
])('a later or damaged manifest is refused: %#', async (manifest, message) => {
  writeFileSync(at('_manifest.json'), manifest);
  await expect(manifestOf('part-00000.csv')).rejects.toThrow(message);
});

it('the index of an attempt opens in format 1', async () => {
  writeFileSync(at('a.index'), INDEX_1);
  expect(await readIndex(localFiles, at('a'))).toEqual({
    partitions: ['k=a%2Fb/'],
    columns: [{ name: 'k', type: 'string' }],
  });
});

it('the kinds of values in an index of format 1 give the types of the columns', async () => {
  writeFileSync(at('a.index'), FOUND_INDEX_1);
  const { found } = (await readIndex(localFiles, at('a')))!;
  expect(foundColumns([found!])).toEqual([
    { name: 'x', type: 'decimal(5,2)' },
    { name: 'on', type: 'date' },
  ]);
});

it('the escape of a formula can be undone for any text', async () => {
  const text = fc.string({ unit: fc.constantFrom("'", '=', '-', '1', ' ', '\t', 'a'), maxLength: 5 });
  await fc.assert(
    fc.property(text, (given) => unescapeFormula(escapeFormula(given)) === given),
    { numRuns: 5_000 },
  );
});
