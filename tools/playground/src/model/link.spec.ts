import * as fc from 'fast-check';
import { formatLink, parseLink } from './link';
import { ACTIONS_MAX, CHAPTER_IDS, emptyScript, type Script } from './script';

const script: Script = {
  chapter: 'partition',
  seed: 7,
  bug: 'minority-is-a-quorum',
  actions: [
    { atMs: 0, verb: 'next' },
    { atMs: 400, verb: 'cut', target: 'n1~n2' },
    { atMs: 900, verb: 'lose', target: '17' },
  ],
};

it('a link restores its script and its time', () => {
  expect(parseLink(formatLink({ script, atMs: 910 }, 'r1'), 'r1')).toEqual({ script, atMs: 910, problems: [] });
});

it('a link leaves out the actions that lie in its future', () => {
  expect(parseLink(formatLink({ script, atMs: 900 }, 'r1'), 'r1').script.actions).toEqual(script.actions.slice(0, 2));
});

it('a link of another release opens with a warning', () => {
  expect(parseLink(formatLink({ script, atMs: 910 }, 'r1'), 'r2')).toEqual({
    script,
    atMs: 910,
    problems: ['release'],
  });
});

it('an empty link opens the first chapter without a warning', () => {
  expect(parseLink('', 'r1')).toEqual({ script: emptyScript('majority'), atMs: 0, problems: [] });
});

const tooMany = Array.from({ length: ACTIONS_MAX + 1 }, (_, index) => `${10 * index}:next`).join();

it.each([
  ['seed', 'seed=abc'],
  ['seed', 'seed=-1'],
  ['seed', 'seed=1e3'],
  ['seed', 'seed=99999999999999999999'],
  ['bug', 'bug=constructor'],
  ['time', 'at=300010'],
  ['time', 'at=NaN'],
  ['actions', 'do=0:explode'],
  ['actions', 'do=20:next,10:next'],
  ['actions', 'do=10:next,15:next'],
  ['actions', `do=${tooMany}`],
])('a link with a bad %s opens its chapter and names the problem (%#)', (problem, field) => {
  expect(parseLink(`#chapter=ring&${field}`, 'r1')).toEqual({
    script: emptyScript('ring'),
    atMs: 0,
    problems: [problem],
  });
});

it('any text opens a chapter', async () => {
  const field = fc.tuple(fc.constantFrom('chapter', 'seed', 'bug', 'do', 'at', '%'), fc.string({ unit: 'binary' }));
  await fc.assert(
    fc.property(fc.array(field), fc.boolean(), (fields, named) => {
      const fragment = [...(named ? ['chapter=free'] : []), ...fields.map((pair) => pair.join('='))].join('&');
      expect(CHAPTER_IDS).toContain(parseLink(fragment, 'r1').script.chapter);
    }),
  );
});
