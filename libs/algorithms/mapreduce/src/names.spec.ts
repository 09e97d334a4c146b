import { formatAttemptId } from './scheduler/attempt-id';
import { escapeDocumentName } from './document-name';
import { hashKey, partitionOf } from './partition';
import { partName } from './part-name';

describe('hashKey', () => {
  // These numbers are part of the output format. If they changed, keys would move to other output files.
  it.each([
    ['', 0xab3e7c0b],
    ['a', 0x1a80b1b3],
    ['the', 0xc50749f8],
    ['漢字', 0x6f017935],
  ])('never changes for %j', (key, hash) => {
    expect(hashKey(Buffer.from(key))).toBe(hash);
  });

  it('hashes only the given part of a buffer', () => {
    expect(hashKey(Buffer.from('xxthexx'), 2, 5)).toBe(hashKey(Buffer.from('the')));
  });

  it('spreads keys evenly over partitions', () => {
    const counts = new Array<number>(8).fill(0);
    for (let key = 0; key < 8_000; key++) {
      const partition = partitionOf(hashKey(Buffer.from(`key-${key}`)), 8);
      counts[partition] = (counts[partition] ?? 0) + 1;
    }
    for (const count of counts) expect(Math.abs(count - 1_000)).toBeLessThan(150);
  });
});

describe('escapeDocumentName', () => {
  it('escapes only tab, newline, comma and percent sign', () => {
    const name = Buffer.from('a\tb\nc,d%e f\r\u0000é');
    expect(Buffer.from(escapeDocumentName(name)).toString()).toBe('a%09b%0Ac%2Cd%25e f\r\u0000é');
  });
});

describe('ids and file names', () => {
  it('sort in numeric order', () => {
    expect(partName(7)).toBe('part-00007');
    expect(formatAttemptId({ job: 'wc-1', kind: 'map', index: 12, epoch: 3, counter: 45 })).toBe('wc-1-m00012.3.45');
  });
});
