import { StateBench, get, under } from '../testing/state-bench';
import { rangeRequest } from './requests';

/** Creates a store with five puts, at the revisions 2 to 6. The keys are a, b, c, b, a. */
function filled(): StateBench {
  const bench = new StateBench();
  bench.put('a', '3');
  bench.put('b', '1');
  bench.put('c', '2');
  bench.put('b', '0');
  bench.put('a', '9');
  return bench;
}

describe('a range', () => {
  it('is empty in an empty store, at revision 1', () => {
    expect(new StateBench().range(under(''))).toEqual({
      kind: 'range',
      revision: 1n,
      entries: [],
      more: false,
      count: 0n,
    });
  });

  it('returns the create revision, the last revision and the version of a key', () => {
    expect(filled().range(get('b'))).toMatchObject({
      revision: 6n,
      count: 1n,
      entries: [
        { key: Buffer.from('b'), value: Buffer.from('0'), createRevision: 3n, modRevision: 5n, version: 2n, lease: 0n },
      ],
    });
  });

  it.each([
    {},
    { keysOnly: true },
    { countOnly: true },
    { minModRevision: 6n },
    { limit: 1n, sortTarget: 'value' as const },
  ])('of one key equals the half-open range around that key (options %#)', (options) => {
    const bench = filled();
    for (const key of ['a', 'b', 'absent']) {
      const around = rangeRequest(Buffer.from(key), Buffer.from(`${key}\0`), options);
      expect(bench.range({ ...around, rangeEnd: Buffer.alloc(0) })).toEqual(bench.range(around));
    }
  });

  it('covers one key, a half-open range, a prefix, or all keys from a given one on', () => {
    const bench = filled();
    bench.put('b/x', 'x');
    expect(bench.list('b')).toEqual(['b=0', 'b/x=x']);
    const ends = (end: string): string[] => {
      const result = bench.range(rangeRequest(Buffer.from('b'), Buffer.from(end)));
      return result.kind === 'range' ? result.entries.map(({ key }) => key.toString()) : [];
    };
    expect(ends('')).toEqual(['b']);
    expect(ends('c')).toEqual(['b', 'b/x']);
    expect(ends('\0')).toEqual(['b', 'b/x', 'c']);
    expect(ends('a')).toEqual([]);
  });

  it('counts all keys of the span regardless of the limit, and reports whether there are more', () => {
    expect(filled().range(under('', { limit: 2n }))).toMatchObject({ more: true, count: 3n });
    expect(filled().range(under('', { limit: 3n }))).toMatchObject({ more: false, count: 3n });
    expect(filled().range(under('', { countOnly: true }))).toMatchObject({ entries: [], more: false, count: 3n });
  });

  it('sorts before it applies the limit', () => {
    const bench = filled();
    expect(bench.list('', { sortOrder: 'descend', limit: 1n })).toEqual(['c=2']);
    expect(bench.list('', { sortOrder: 'ascend', sortTarget: 'value' })).toEqual(['b=0', 'c=2', 'a=9']);
    expect(bench.list('', { sortOrder: 'descend', sortTarget: 'version', limit: 2n })).toEqual(['a=9', 'b=0']);
    // A request with a sort target but without a sort order sorts in ascending order.
    expect(bench.list('', { sortTarget: 'mod', limit: 2n })).toEqual(['c=2', 'b=0']);
    expect(bench.list('', { sortTarget: 'create', sortOrder: 'descend' })).toEqual(['c=2', 'b=0', 'a=9']);
  });

  it('filters by revision before it applies the limit, and counts without the filter', () => {
    const bench = filled();
    expect(bench.list('', { minModRevision: 5n })).toEqual(['a=9', 'b=0']);
    expect(bench.list('', { maxModRevision: 5n, limit: 1n })).toEqual(['b=0']);
    expect(bench.list('', { minCreateRevision: 3n, maxCreateRevision: 3n })).toEqual(['b=0']);
    expect(bench.range(under('', { minModRevision: 6n, limit: 1n }))).toMatchObject({ count: 3n, more: false });
  });

  it('omits values if the client asks for keys only, even if it sorts by value', () => {
    const options = { keysOnly: true, sortTarget: 'value', sortOrder: 'descend' } as const;
    expect(filled().list('', options)).toEqual(['a=', 'c=', 'b=']);
  });

  it('reads any past revision, and reports the present one in the answer', () => {
    const bench = filled();
    bench.remove('a');
    bench.put('a', 'new life');
    expect(bench.list('', { revision: 1n })).toEqual([]);
    expect(bench.list('', { revision: 3n })).toEqual(['a=3', 'b=1']);
    expect(bench.list('', { revision: 6n })).toEqual(['a=9', 'b=0', 'c=2']);
    expect(bench.list('', { revision: 7n })).toEqual(['b=0', 'c=2']);
    expect(bench.range(get('a', { revision: 4n }))).toMatchObject({ revision: 8n, entries: [{ version: 1n }] });
    expect(bench.range(get('a'))).toMatchObject({ entries: [{ version: 1n, createRevision: 8n }] });
  });

  it('rejects a revision in the future', () => {
    expect(filled().range(get('a', { revision: 7n }))).toEqual({ kind: 'refused', error: 'future-revision' });
  });
});
