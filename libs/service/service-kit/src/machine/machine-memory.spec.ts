import { type Memory, readMemory } from './machine-memory';

const GIB = 2 ** 30;
const V2 = '30 25 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw,memory_recursiveprot';
const v1 = (root: string): string => `40 36 0:36 ${root} /cg/memory rw - cgroup cgroup rw,memory`;

/** Reads the memory of a machine with 16 GiB. */
function memoryIn(cgroup: string, mounts: string, limits: Record<string, number | string>): Memory {
  const files: typeof limits = { '/proc/self/cgroup': cgroup, '/proc/self/mountinfo': mounts, ...limits };
  return readMemory({}, { totalBytes: () => 16 * GIB, read: (file) => `${files[file] ?? ''}\n` });
}

it.each([
  ['no control groups', '', '', {}],
  ['no limit in version 2', '0::/a', V2, { '/cg/a/memory.max': 'max' }],
  ['no limit in version 1', '4:memory:/', v1('/'), { '/cg/memory/memory.limit_in_bytes': '9223372036854771712' }],
  ['a mount of another group', '4:memory:/a', v1('/b'), { '/cg/memory/memory.limit_in_bytes': GIB }],
])('a process with %s shares the memory of its machine', (_, cgroup, mounts, limits) => {
  expect(memoryIn(cgroup, mounts, limits)).toEqual({ sizeMb: 16_384, isShared: true });
});

it.each([
  ['a container of version 2', '0::/', V2, '/cg/memory.max'],
  ['a throttled unit', '0::/a/b', V2, '/cg/a/b/memory.high'],
  ['a container of version 1', '4:memory:/a\\x2db', v1('/a\\134x2db'), '/cg/memory/memory.limit_in_bytes'],
  ['both versions', '5:cpu:/\n4:memory:/a\n0::/', `${V2}\n${v1('/')}`, '/cg/memory/a/memory.limit_in_bytes'],
])('a process in %s has the limit of its group', (_, cgroup, mounts, file) => {
  expect(memoryIn(cgroup, mounts, { [file]: 2 * GIB })).toEqual({ sizeMb: 2_048, isShared: false });
});

it('the lower limit of an enclosing group counts', () => {
  const limits = { '/cg/a/b/c/memory.max': 4 * GIB, '/cg/a/b/memory.max': 'max', '/cg/a/memory.max': GIB };
  expect(memoryIn('0::/a/b/c', V2, limits)).toEqual({ sizeMb: 1_024, isShared: true });
});

it.each([
  [4 * GIB, { sizeMb: 1_024, isShared: true }],
  [GIB, { sizeMb: 1_024, isShared: false }],
])('version 1 shows the limit of a group outside a container whose own limit is %d', (own, memory) => {
  const stat = `rss 0\nhierarchical_memory_limit ${GIB}\nhierarchical_memsw_limit 1`;
  const files = { '/cg/memory/memory.limit_in_bytes': own, '/cg/memory/memory.stat': stat };
  expect(memoryIn('4:memory:/task/container', v1('/task/container'), files)).toEqual(memory);
});

it('SYNOD_MEMORY_MB replaces the size, and must be a whole number', () => {
  expect(readMemory({ SYNOD_MEMORY_MB: '99000000' })).toEqual({ sizeMb: 99_000_000, isShared: false });
  for (const text of ['2G', '0', '-1', '1.5'])
    expect(() => readMemory({ SYNOD_MEMORY_MB: text })).toThrow('whole number');
});
