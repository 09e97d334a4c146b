// The compiler makes sure that a function of the type `Warn` gets a name from the table. These tests close the other ways.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { WARNINGS } from '../../libs/runtime/src/warnings';
import { readSources } from './import-circles';

const WORKSPACE = path.resolve(__dirname, '../..');
const PAGE = path.join(WORKSPACE, 'docs/reference/errors.md');
/** The only files that print a warning. Each has one function, which takes a name from the table. */
const PRINTERS = ['apps/cli/src/warning.ts', 'libs/sdk/src/calls.ts'];
const PRINTS_WARNING = /\bemitWarning\b|\bconsole\.warn\b|['"`](\w+: )?warn(ing)?:/gi;
const TEST_CODE = /\.spec\.tsx?$|\/(e2e|sim|testing)\//;

const sources = [...readSources(WORKSPACE, ['apps', 'libs'])].filter(([file]) => !TEST_CODE.test(file));

it('no warning is printed without a name from the table', () => {
  const planted = ['process.emitWarning(text)', 'console.warn(text)', 'stderr.write(`synod: warning: ${text}`)'];
  const all = [...sources, ...planted.map((text) => [text, text] as const)];
  const places = all.flatMap(([file, text]) => text.match(PRINTS_WARNING)?.map(() => file) ?? []);
  expect(places).toEqual([...PRINTERS, ...planted]);
});

it('every warning of the table is printed somewhere', () => {
  const isUsed = (name: string): boolean => {
    const call = new RegExp(`\\bwarn\\w*(\\?\\.)?\\(\\s*'${name}',`);
    return sources.some(([, text]) => call.test(text));
  };
  expect([...Object.keys(WARNINGS), 'planted'].filter((name) => !isUsed(name))).toEqual(['planted']);
});

it('docs/reference/errors.md lists the table (SYNOD_UPDATE_DOCS=1 writes it)', () => {
  const section = /(?<=<!-- generated: warnings -->\n).*?(?=<!-- end -->)/s;
  const rows = Object.entries(WARNINGS).map(
    ([name, { reason, meaning }]) => name.padEnd(19) + reason.padEnd(7) + meaning,
  );
  const wanted = ['', '```', ...rows, '```', '', ''].join('\n');
  if (process.env['SYNOD_UPDATE_DOCS'] === '1')
    writeFileSync(
      PAGE,
      readFileSync(PAGE, 'utf8').replace(section, () => wanted),
    );
  expect(section.exec(readFileSync(PAGE, 'utf8'))?.[0]).toBe(wanted);
});
