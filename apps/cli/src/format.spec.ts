import { escapeBytes, table } from './format';

describe('escapeBytes', () => {
  it('keeps readable text, and escapes control characters, invalid bytes and the backslash', () => {
    expect(escapeBytes(Buffer.from('a b~城市'))).toBe('a b~城市');
    expect(escapeBytes(Buffer.from([0x00, 0x09, 0x5c, 0x7f, 0xff]))).toBe('\\x00\\x09\\x5c\\x7f\\xff');
  });
});

describe('table', () => {
  it('aligns columns to their widest cell', () => {
    expect(
      table([
        ['id', 'leader'],
        ['shard-1', 'n2'],
      ]),
    ).toBe('id       leader\nshard-1  n2\n');
  });

  it('gives a Chinese character two columns, and an accent none', () => {
    expect(table(['城市', 'e\u0301', 'abcde'].map((name) => [name, '1']))).toBe('城市   1\ne\u0301      1\nabcde  1\n');
  });

  it('keeps a cell with a line feed in its row', () => {
    expect(table([['a\nb', '1']])).toBe('a\\x0ab  1\n');
  });

  it('counts no colours in the width of a cell', () => {
    const green = (text: string): string => `\u001b[32m${text}\u001b[39m`;
    expect(
      table([
        ['state', 'id'],
        [green('up'), 'n1'],
      ]),
    ).toBe(`state  id\n${green('up')}     n1\n`);
  });
});
