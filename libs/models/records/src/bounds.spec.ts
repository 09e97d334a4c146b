import { ORDERED_PREFIX, ORDERED_SPAN } from '@synod/messages';
import { rowText, spanText } from './bounds';
import { withDeclaration } from './rules/declaring';
import { indexPlace, Layout } from './layout';
import { encodeElement } from './tuple';

const indexes = [{ name: 'byTime', fields: ['at'], unique: false }];
const definitions = new Map([['orders', withDeclaration('orders', undefined, { key: ['id'], indexes })]]);
const tuple = (...values: unknown[]): string => values.map((value) => encodeElement(value, 'f')).join('');

it.each([
  ['orders', ''],
  ['orders key ["茶",7]', `r${tuple('茶', 7)}`],
  ['orders byTime ["1970-01-01T00:00:00.000Z",1]', indexPlace(1) + tuple(new Date(0), 1)],
  ['orders #2 [null]', indexPlace(2) + tuple(null)],
  ['orders key 0x5361ff', 'rSa\xff'],
  ['orders key ["aaaaaaaaaaaaaa…aaaaaaaaaaaaaz"]', `r${tuple(`${'a'.repeat(99)}z`)}`],
])('a span begins at %s', (text, place) => {
  expect(spanText({ ...ORDERED_SPAN, start: `${ORDERED_PREFIX}orders/${place}` }, definitions)).toBe(`${text} – …`);
});

it('an error names a row by its meaning, and shows no indexed value', () => {
  const users = new Layout('users');
  const places = ['', users.recordPlace(['id'], { id: 'ada' }), `${indexPlace(1)}secret`, 'p1'];
  expect(places.map((place) => rowText(users.keyAt(place)))).toEqual(
    ['the declaration', 'the record ["ada"]', 'an index', 'the progress of a bulk change'].map(
      (row) => `${row} of the collection users`,
    ),
  );
  expect(rowText(Buffer.from('users/ada'))).toBeUndefined();
});
