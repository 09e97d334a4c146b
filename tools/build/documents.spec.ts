import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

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

/** Returns the anchors of a document, as GitHub derives them from its headings. */
function anchorsOf(file: string): Set<string> {
  const headings = [...read(file).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => heading.toLowerCase());
  return new Set(headings.map((heading) => heading.replace(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-')));
}

describe('documents', () => {
  it('links point to files and headings that exist', () => {
    const broken = committed('*.md').flatMap((file) =>
      [...read(file).matchAll(/\]\((?![a-z]+:)([^)\s#]*)(?:#([^)]*))?\)/g)].flatMap(([link, target = '', anchor]) => {
        const full = target === '' ? file : path.join(path.dirname(file), target);
        const exists = existsSync(path.join(WORKSPACE, full));
        return exists && (anchor === undefined || anchorsOf(full).has(anchor)) ? [] : [`${file}: ${link}`];
      }),
    );
    expect(broken).toEqual([]);
  });

  it.each(['README', 'docs/tutorial'])('%s has the same structure in English and in Chinese', (name) => {
    const outline = (file: string) => read(file).match(/^#+ |^```\w+$/gm);
    expect(outline(`${name}.zh-CN.md`)).toEqual(outline(`${name}.md`));
  });

  it('the Chinese README has the same code as the English one', () => {
    const code = (file: string) => read(file).match(/^```\w+$.*?^```$/gms);
    expect(code('README.zh-CN.md')).toEqual(code('README.md'));
  });

  it('invariants named as guarantees are named in the code', () => {
    const lines = read('docs/guarantees.md').match(/^- Invariants?:(?:.|\n {2})*/gm) ?? [];
    const names = new Set(lines.flatMap((line) => [...line.matchAll(/`([a-z-]+)`/g)].map(([, name = '']) => name)));
    const source = committed('apps/*.ts', 'libs/*.ts', 'tools/*.ts').map(read).join('\n');
    expect(names.size).toBeGreaterThan(50);
    expect([...names].filter((name) => !source.includes(name))).toEqual([]);
  });
});
