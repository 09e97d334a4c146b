import { parseType, typeText } from './sql-type';

it("a type's text becomes a tree, whatever its names and arguments hold", () => {
  const text = `STRUCT("a, b)" INTEGER, c STRUCT("x""y" DECIMAL(2,1))[][], m MAP(ENUM('a', 'b)'), TIME WITH TIME ZONE), n "NULL")`;
  const type = parseType(text);
  expect(type).toEqual({
    fields: [
      ['a, b)', 'INTEGER'],
      ['c', { item: { item: { fields: [['x"y', 'DECIMAL(2,1)']] } } }],
      ['m', { key: "ENUM('a', 'b)')", value: 'TIMETZ' }],
      ['n', '"NULL"'],
    ],
  });
  expect(parseType(typeText(type))).toEqual(type);
});
