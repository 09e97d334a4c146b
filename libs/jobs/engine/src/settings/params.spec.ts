import { paramTexts } from './params';

const nested = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels);

it.each([
  ['text', (json: string): unknown => json],
  ['value', (json: string): unknown => JSON.parse(json)],
])('a parameter has as many levels as a record, as a %s', (_, given) => {
  expect(paramTexts({ list: [] }, { list: given(nested(100)) })).toEqual({ list: nested(100) });
  expect(() => paramTexts({ list: [] }, { list: given(nested(101)) })).toThrow('over 100 levels');
});

it('a parameter whose parts are shared is refused before its text is built', () => {
  let list: unknown = 'a'.repeat(10_000);
  for (let level = 0; level < 60; level++) list = [list, list];
  expect(() => paramTexts({ list: [] }, { list })).toThrow('is too large');
});
