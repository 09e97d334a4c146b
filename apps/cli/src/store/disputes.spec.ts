import type { RowVariant } from '@synod/messages';
import { escapeBytes } from '../format';
import { disputesText, keyOf } from './disputes';

function variant(value: string | undefined, ...nodes: string[]): RowVariant {
  return {
    holders: nodes.map((nodeId, index) => ({ nodeId, witness: index === 0 })),
    state: value === undefined ? 'absent' : 'present',
    value: Buffer.from(value ?? ''),
    version: 0n,
  };
}

function textOf(key: string, ...variants: RowVariant[]): string {
  const rows = [{ kind: 'value', key: Buffer.from(key), variants }] as const;
  return disputesText([{ shard: 3, phase: 'open', wholeShard: false, rows, more: false }]);
}

it('the list marks copies, and escapes keys and values', () => {
  expect(
    textOf('k\x1b', variant('a\x1b[2J', 's1', 's3'), variant(undefined, 's2'))
      .split('\n')
      .slice(0, 4),
  ).toEqual([
    'shard 3: 1 disputed row; waiting for an operator',
    'key    row    nodes        written  value',
    'k\\x1b  value  s1 s3(copy)           "a\\x1b[2J"',
    '              s2                    (absent)',
  ]);
});

it('the list shows long values around their first difference', () => {
  const text = textOf('k', variant(`${'x'.repeat(900)}ONE`, 's1'), variant(`${'x'.repeat(900)}TWO`, 's2'));
  expect(text).toMatch(/xONE" \(from byte 870 of 903 B\)\n.*xTWO"/);
});

it('settle accepts a key as the list prints it', () => {
  const key = Buffer.from([0, 0x5c, 0x78, 0x34, 0x31, 0xff]);
  expect(keyOf(escapeBytes(key))).toEqual(key);
  expect(keyOf('é')).toEqual(Buffer.from('é'));
});
