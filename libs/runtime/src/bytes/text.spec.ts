import { decodeText } from './text';

const TEXT = 'put "北京" "€"\nget "a"\n';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

describe('decodeText', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a mark and CRLF', Buffer.from(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`)],
    ['CR line ends', Buffer.from(TEXT.replaceAll('\n', '\r'))],
    ['UTF-16LE', utf16(`\ufeff${TEXT}`)],
    ['UTF-16BE', utf16(`\ufeff${TEXT}`).swap16()],
  ])('reads %s', (_name, bytes) => {
    expect(decodeText(bytes, 'f')).toBe(TEXT);
  });

  it.each([
    ['f is not valid UTF-8 in line 2', Buffer.from('a\r\n\xb1\xb1\xbe\xa9', 'latin1')],
    ['f is not valid UTF-16LE in line 1', utf16('\ufeff\ud800a')],
    ['f has NUL bytes', utf16('get')],
    ['f has NUL bytes, as UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0)],
  ])('says that %s', (message, bytes) => {
    expect(() => decodeText(bytes, 'f')).toThrow(message);
  });
});
