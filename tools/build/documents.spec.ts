import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { deadLinks } from './dead-links';

const WORKSPACE = path.resolve(__dirname, '../..');

function committed(...patterns: string[]): string[] {
  const listed = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '--', ...patterns], {
    cwd: WORKSPACE,
    encoding: 'utf8',
  });
  return listed.split('\n').filter((file) => file !== '' && existsSync(path.join(WORKSPACE, file)));
}

function read(file: string): string {
  return readFileSync(path.join(WORKSPACE, file), 'utf8');
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, captured = '']) => captured);
}

/** Counts the words of pages as `wc -w` does, without the parts that are generated. */
function wordsIn(pages: readonly string[]): number {
  const text = pages
    .map(read)
    .join('\n')
    .replaceAll(/<!-- generated: .*?<!-- end -->/gs, '');
  return text.match(/\S+/g)?.length ?? 0;
}

describe('documents', () => {
  it('links point to files and headings that exist', () => {
    expect(deadLinks(WORKSPACE, committed('*.md'))).toEqual([]);
  });

  it('the manual and the changelog stay short', () => {
    const written = committed('docs/*.md').filter((file) => !/\/(decisions|api)\//.test(file));
    expect(wordsIn(written)).toBeLessThanOrEqual(78_000);
    expect(wordsIn(['CHANGELOG.md'])).toBeLessThanOrEqual(5_000);
  });

  it('the index lists every page', () => {
    const pages = committed('docs/*.md').filter((file) => !/^docs\/README|\/decisions\/0|\/api\/.+\//.test(file));
    const listed = captures(read('docs/README.md'), /\]\((\w[^)#]+)\)/g).map((target) => `docs/${target}`);
    expect(new Set(listed)).toEqual(new Set(pages));
  });

  it('a page for users links to the internals only as further reading', () => {
    const links = committed('docs/start', 'docs/develop', 'docs/operate', 'docs/reference')
      .filter((file) => file.endsWith('.md'))
      .flatMap(
        (file) => read(file).match(/(How\s+it\s+works:\s+|工作原理：)?\[[^\]]+\]\(\.\.\/internals\/[^)]+\)/g) ?? [],
      );
    expect(links).not.toEqual([]);
    expect(links.filter((link) => !/^(How|工作原理)/.test(link))).toEqual([]);
  });

  describe.each(committed('*.zh-CN.md'))('%s', (file) => {
    const [english, chinese] = [read(file.replace('.zh-CN', '')), read(file)];
    const comment = /(?: +(#|\/\/)|^(\/\*\*)) (?!\[|prints ).*$/gm;
    // A translated comment must still be there. One that shows output must be equal.
    const inEnglish = (text: string) =>
      text
        .replaceAll(/\.zh-CN|\?lang=zh-CN/g, '')
        .replaceAll('# 输出 ', '# prints ')
        .replaceAll(comment, ' $1$2');

    it.each(
      Object.entries({
        'headings, lists and tables': /^(#+|-|\|) /gm,
        paragraphs: /\n\n/g,
        code: /^```\w+$.*?^```$/gms,
        'names in backticks': /`[^`\n]+`/g,
        links: /\]\([^)]+\)/g,
        figures: /\d+(\.\d+)?/g,
      }),
    )('each section has the %s of the English one', (_, pattern) => {
      const found = (text: string) =>
        inEnglish(text)
          .replaceAll(/(?<=\d),(?=\d{3})/g, '')
          .split(/^(?=##+ )/m)
          .map((section) => section.match(pattern)?.sort());
      expect(found(chinese)).toEqual(found(english));
    });
  });

  it('each check that the guarantees name is an assertion of the product or a verdict of the simulator', () => {
    const names = captures(read('tools/simulator/GUARANTEES.md'), /`([a-z]+(?:-[a-z]+)+)`/g);
    // Mutants and specs only quote the names of checks, and comments write them between backticks.
    const files = committed('apps/*.ts', 'libs/*.ts', 'tools/simulator/src/*.ts');
    const source = files
      .filter((file) => !/\.spec\.ts$|\/(mutants|e2e|sim)\//.test(file))
      .map(read)
      .join('\n');
    expect(names.length).toBeGreaterThan(30);
    expect(names.filter((name) => !source.includes(`'${name}'`))).toEqual([]);
  });

  it('pages and sections that messages and alerts name exist', () => {
    const references = committed('apps', 'libs', 'tools', 'deploy')
      .filter((file) => /\.(ts|mjs|cjs|ya?ml)$/.test(file) && !/\.spec\.ts$|\/testdata\//.test(file))
      .flatMap((file) => {
        const text = read(file).replaceAll(/\s+/g, ' ');
        return [...text.matchAll(/(?:"([^"$]+)" in )?(docs\/[\w/.-]+\.md)/g)].map(([, heading, page = '']) => ({
          file,
          heading,
          page,
        }));
      });
    expect(references.filter(({ heading }) => heading !== undefined)).not.toEqual([]);
    const exists = ({ heading, page }: (typeof references)[number]) =>
      existsSync(path.join(WORKSPACE, page)) && (heading === undefined || read(page).includes(`# ${heading}\n`));
    expect(references.filter((reference) => !exists(reference))).toEqual([]);
  });

  it('decisions that are cited by their number exist, and the index lists every decision', () => {
    const records = committed('docs/internals/decisions/0*.md')
      .map((file) => path.basename(file))
      .sort();
    expect(captures(read('docs/internals/decisions/README.md'), /\]\((.+)\)/g).sort()).toEqual(records);
    const cited = captures(committed('*.md', '*.ts', '*.proto').map(read).join('\n'), /decisions? (0\d{3})/gi);
    expect(cited.filter((number) => !records.some((record) => record.startsWith(number)))).toEqual([]);
  });
});
