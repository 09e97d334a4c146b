import zlib from 'node:zlib';
import { crc32 } from './crc32';

describe('crc32', () => {
  it('matches the standard CRC-32', () => {
    expect(crc32(Buffer.from('123456789')).toString(16)).toBe('cbf43926');
    expect(crc32(Buffer.from('6789'), crc32(Buffer.from('12345'))).toString(16)).toBe('cbf43926');
  });

  it('equals the checksum of zlib, wherever the bytes are cut into two parts', () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, at) => at * 167);
    for (let cut = 0; cut <= bytes.length; cut++)
      expect(crc32(bytes.subarray(cut), crc32(bytes.subarray(0, cut)))).toBe(zlib.crc32(bytes));
  });

  it('an empty buffer leaves the checksum unchanged, wherever it lies in memory', () => {
    const view = Buffer.from('abc').subarray(1, 1);
    const looked = Buffer.alloc(0);
    expect(looked.buffer.byteLength).toBe(0);
    for (const nothing of [Buffer.alloc(0), new Uint8Array(0), view, looked, Buffer.from('')]) {
      expect(crc32(nothing, 0x1234)).toBe(0x1234);
    }
  });
});
