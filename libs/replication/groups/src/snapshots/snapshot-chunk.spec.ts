import { chunkChecksum } from './snapshot-chunk';

describe('chunkChecksum', () => {
  const key = Buffer.from('k');

  it('the checksum of an empty value does not depend on its address in memory', () => {
    const fresh = Buffer.alloc(0);
    const held = Buffer.alloc(0);
    // Read the `buffer` property of the empty Buffer. After that, Node's own crc32 wrongly returns 0 for this Buffer, instead of the given
    // start value.
    expect(held.buffer.byteLength).toBe(0);
    expect(chunkChecksum(key, [{ key, value: held }])).toBe(chunkChecksum(key, [{ key, value: fresh }]));
  });

  it('the checksum is the one that earlier releases compute', () => {
    expect(chunkChecksum(key, [{ key, value: Buffer.from('value') }])).toBe(0x8bbba53e);
  });

  it('the checksum changes if a byte moves from the key to the value', () => {
    const [ab, a, b, none] = ['ab', 'a', 'b', ''].map((text) => Buffer.from(text)) as [Buffer, Buffer, Buffer, Buffer];
    const sums = [
      [ab, none],
      [a, b],
      [none, ab],
    ].map(([first, second]) => chunkChecksum(none, [{ key: first as Buffer, value: second as Buffer }]));
    expect(new Set(sums).size).toBe(3);
  });
});
