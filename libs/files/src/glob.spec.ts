import { type GlobSegment, parseGlob } from './glob';

describe('parseGlob', () => {
  /** Reports whether a glob matches `path`. The path is relative to the glob's fixed leading folders. */
  function matches(pattern: string, path: string): boolean {
    const follow = (segments: readonly GlobSegment[], names: readonly string[]): boolean => {
      const [segment, ...rest] = segments;
      const [name, ...deeper] = names;
      if (segment === undefined) return name === undefined;
      if (segment.kind === 'any-depth') {
        return follow(rest, names) || (name !== undefined && !name.startsWith('.') && follow(segments, deeper));
      }
      return name !== undefined && segment.matches(name) && follow(rest, deeper);
    };
    return parseGlob(pattern).alternatives.some(({ segments }) => follow(segments, path.split('/')));
  }

  it.each([
    ['/data/**/*.md', '/data/'],
    ['/data/{a,b}/x', '/data/'],
    ['docs/2024/[0-9]*', 'docs/2024/'],
    ['*.txt', ''],
    ['/*.txt', '/'],
  ])('uses the leading fixed folders of %s as the prefix', (pattern, prefix) => {
    expect(parseGlob(pattern)).toMatchObject({ prefix, plain: false });
  });

  it('treats a pattern without special characters as a path', () => {
    expect(parseGlob('/data/a.txt')).toMatchObject({ prefix: '/data/', plain: true });
    expect(matches('/data/a.txt', 'a.txt')).toBe(true);
  });

  it.each([
    ['*.md', 'a.md', true],
    ['*.md', 'a.mdx', false],
    ['*.md', '.a.md', false],
    ['.*', '.a', true],
    ['*', 'a/b', false],
    ['**/*.md', 'a.md', true],
    ['**/*.md', 'a/b/c.md', true],
    ['**/*.md', 'a/.git/c.md', false],
    ['**', 'a/b', true],
    ['[a]/**/z', 'a/z', true],
    ['[a]/**/z', 'b/z', false],
    ['?.txt', 'é.txt', true],
    ['?.txt', '😀.txt', true],
    ['[a-c]x', 'bx', true],
    ['[!a-c]x', 'bx', false],
    ['[]x]', ']', true],
    ['\\[', '[', true],
    ['[a-]', '-', true],
    ['*ab*c', 'aabbcc', true],
    ['*a?', 'aaba', false],
    ['a**', 'a', true],
    [`${'*'.repeat(25)}Z`, 'orders-2024-01-01.jsonl', false],
    [`${'*?'.repeat(25)}Z`, 'x'.repeat(60), false],
    ['a.c*', 'abc', false],
    ['a(b|c)*', 'ab', false],
    ['a (1)*', 'a (1).csv', true],
    ['!a*', 'b', false],
    ['*', 'a\nb', true],
    ['{a,b/{c,d}}.md', 'b/d.md', true],
    ['{a,b/{c,d}}.md', 'b/e.md', false],
    ['{README,LICENSE}*', 'LICENSE-MIT', true],
    ['{a}*', '{a}x', true],
    ['\\*', '*', true],
    ['\\*', 'a', false],
  ])('%s against %s: %s', (pattern, path, expected) => {
    expect(matches(pattern, path)).toBe(expected);
  });
});

it('a glob has at most 256 alternatives', () => {
  expect(parseGlob('{a,b}'.repeat(8)).alternatives).toHaveLength(256);
  for (const pairs of [9, 40]) expect(() => parseGlob('{a,b}'.repeat(pairs))).toThrow('more than 256');
});

it.each([
  ['in/[ab', 'a [ has no matching ]; write \\[ for the character itself'],
  ['in/{a,{b,c}', 'a { has no matching }'],
  ['in/{a,b}}', 'a } has no matching {'],
  ['in/[z-a]', 'the range z-a runs backwards'],
])('the glob %s is refused', (pattern, reason) => {
  expect(() => parseGlob(pattern)).toThrow(reason);
});
