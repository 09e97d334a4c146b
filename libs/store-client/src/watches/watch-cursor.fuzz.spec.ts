import { fuzz, ofKind } from '@synod/harness';
import { ByteWriter, crc32 } from '@synod/runtime';
import { WatchCursors } from './watch-cursor';

const cursors = new WatchCursors('cluster', { key: Buffer.from('user/'), isPrefix: true });
const texts = [
  cursors.format({ ts: 2n ** 58n }),
  cursors.format({ ts: 7n, lastKey: Buffer.from('user/grace') }),
  cursors.format({ ts: 7n, lastDroppedKey: Buffer.from('user/ada') }),
];
const reformat = (text: Buffer): string => cursors.format(cursors.parse(text.toString()));
const isOwnError = ofKind('invalid-argument');

it('a damaged cursor of a watch is never misread', () =>
  fuzz({
    samples: texts.map((text) => Buffer.from(text)),
    tokens: [...'A_-=+/ %é'],
    parse: reformat,
    matches: Object.is,
    isOwnError,
  }));

it('a changed cursor with a correct checksum is read exactly or rejected', () =>
  fuzz({
    samples: texts.map((text) => Buffer.from(text, 'base64url').subarray(0, -4)),
    repair: (body) => Buffer.from(new ByteWriter().raw(body).uint32(crc32(body)).finish().toString('base64url')),
    parse: (text) => expect(reformat(text)).toBe(text.toString()),
    isOwnError,
  }));
