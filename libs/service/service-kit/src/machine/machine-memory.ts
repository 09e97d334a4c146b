import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';
import type { ConfigSources } from '../config';
import { UsageError } from '../usage-error';

/** Variable with the memory for a process and its children, in MiB. A launcher sets it to the share of each node. */
export const MEMORY_VARIABLE = 'SYNOD_MEMORY_MB';

export interface Memory {
  readonly sizeMb: number;
  /** Whether other programs use the same memory. True for that of the machine, or of an enclosing control group. */
  readonly isShared: boolean;
}

export interface MemorySources {
  totalBytes(): number;
  /** Returns the text of a file; empty if it cannot be read. */
  read(file: string): string;
}

const SYSTEM: MemorySources = {
  totalBytes: totalmem,
  read: (file) => {
    try {
      return readFileSync(file, 'utf8');
    } catch {
      return '';
    }
  },
};

/** Versions 1 and 2 of control groups: their lines in `/proc/self/cgroup` and `/proc/self/mountinfo`, and their files with limits. */
const HIERARCHIES = [
  { group: /^\d+:[^:]*\bmemory\b[^:]*:(.*)$/m, mount: / - cgroup .*\bmemory\b/, files: ['memory.limit_in_bytes'] },
  { group: /^0::(.*)$/m, mount: / - cgroup2 /, files: ['memory.max', 'memory.high'] },
] as const;
const INHERITED_LIMIT = /^hierarchical_memory_limit (\d+)$/m;

/**
 * Returns the memory that this process and its children may use: `SYNOD_MEMORY_MB`, or else the lowest limit of the machine and the
 * control groups. `process.constrainedMemory` would miss the limit of an enclosing group, such as a slice of systemd.
 * @throws {UsageError} if the variable is malformed
 */
export function readMemory(env: ConfigSources['env'], sources: MemorySources = SYSTEM): Memory {
  const given = env[MEMORY_VARIABLE] ?? '';
  if (/^[1-9]\d{0,8}$/.test(given)) return { sizeMb: Number(given), isShared: false };
  if (given !== '')
    throw new UsageError(`${MEMORY_VARIABLE} ${JSON.stringify(given)}: a whole number of MiB is wanted, such as 2048`);
  let lowest = { bytes: sources.totalBytes(), isShared: true };
  for (const hierarchy of HIERARCHIES) {
    const folders = groupFolders(hierarchy, sources);
    const [own] = folders;
    for (const [level, folder] of folders.entries()) {
      for (const file of hierarchy.files) {
        // A missing file and the word "max" both give NaN.
        const bytes = Number.parseInt(sources.read(posix.join(folder, file)), 10);
        if (bytes < lowest.bytes) lowest = { bytes, isShared: level > 0 };
      }
    }
    // Version 1 also shows the lowest limit of the groups that a container cannot see, such as its task in ECS.
    const inherited =
      own === undefined ? undefined : INHERITED_LIMIT.exec(sources.read(posix.join(own, 'memory.stat')));
    if (Number(inherited?.[1]) < lowest.bytes) lowest = { bytes: Number(inherited?.[1]), isShared: true };
  }
  return { sizeMb: Math.floor(lowest.bytes / 2 ** 20), isShared: lowest.isShared };
}

/** Returns the folder of this process's control group, and then those of the visible groups around it. */
function groupFolders({ group, mount }: (typeof HIERARCHIES)[number], sources: MemorySources): string[] {
  const own = group.exec(sources.read('/proc/self/cgroup'))?.[1];
  if (own === undefined) return [];
  for (const line of sources.read('/proc/self/mountinfo').split('\n')) {
    if (!mount.test(line)) continue;
    // A container mounts only its part of the hierarchy. The kernel writes spaces and backslashes as octal escapes.
    const [root = '', top = ''] = line
      .split(' ')
      .slice(3, 5)
      .map((field) => field.replaceAll(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(parseInt(code, 8))));
    const steps = posix.relative(root, own).split('/').filter(Boolean);
    if (steps[0] === '..') continue;
    return [...steps.map((_, up) => posix.join(top, ...steps.slice(0, steps.length - up))), top];
  }
  return [];
}
