import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';
import type { Counts } from '../src/counts/counts-main';

type Limits = readonly [number, number, number, number, number, number, number];

const KINDS = ['wakeUps', 'turns', 'batches', 'messages', 'syncs', 'promises', 'buffers'] as const;

/**
 * Work that one operation may cost, in the order of `KINDS`. Each limit lies about a tenth above the count that `npm run counts` prints.
 * Lower a limit when the count falls.
 */
const LIMITS: Readonly<Record<string, Record<keyof Counts['services'], Limits> & Counts['code']>> = {
  'put, 1 in flight': {
    client: [1.2, 2.3, 1.1, 1.1, 0, 26, 4.5],
    storage: [12, 16, 7.4, 9.7, 3.4, 97, 69],
    consensus: [4, 8, 3.6, 3.6, 0.038, 16, 10],
    calls: 4600,
    closures: 180,
  },
  'put, 16 in flight': {
    client: [0.23, 0.3, 0.22, 0.71, 0, 20, 2.7],
    storage: [1.9, 2.8, 1.4, 4.1, 0.49, 22, 33],
    consensus: [0.65, 1.4, 0.63, 0.63, 0.033, 2.9, 1.5],
    calls: 1700,
    closures: 60,
  },
  'put, 16 in flight, 8 processes': {
    client: [1.1, 2.2, 1.1, 1.1, 0, 26, 4.3],
    storage: [4.1, 5.7, 3, 5.4, 0.91, 37, 49],
    consensus: [1.3, 2.8, 1.3, 1.3, 0.037, 5.6, 3.4],
    calls: 2600,
    closures: 92,
  },
  'put, 256 in flight': {
    client: [0.044, 0.08, 0.042, 0.093, 0, 7.9, 2.3],
    storage: [0.14, 0.19, 0.11, 0.37, 0.059, 1.7, 16],
    consensus: [0.07, 0.12, 0.07, 0.071, 0.031, 0.22, 0.15],
    calls: 480,
    closures: 7.1,
  },
  'get, 16 in flight': {
    client: [0.23, 0.3, 0.22, 0.71, 0, 18, 1.7],
    storage: [0.65, 1.3, 0.64, 2.2, 0, 5.7, 2.8],
    consensus: [0.054, 0.051, 0.044, 0.044, 0, 0.13, 0.071],
    calls: 470,
    closures: 20,
  },
};

describe('the work for one operation', () => {
  let counts: Record<string, Counts>;

  beforeAll(async () => {
    const program = path.join(WORKSPACE, 'dist/tools/simulator/counts-main.js');
    const { code, out, err } = await finished(process.execPath, [program]);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    counts = JSON.parse(out.toString()) as typeof counts;
  });

  it.each(Object.entries(LIMITS))('stays within its limits: %s', (load, { calls, closures, ...services }) => {
    const { code, services: counted } = counts[load] as Counts;
    const all = Object.entries(services).flatMap(([service, limits]) =>
      KINDS.map((kind, index) => ({
        what: `${kind} of ${service}`,
        count: counted[service as keyof typeof services][kind],
        limit: limits[index] as number,
      })),
    );
    all.push({ what: 'calls', count: code.calls, limit: calls });
    all.push({ what: 'closures', count: code.closures, limit: closures });
    expect(all.filter(({ count, limit }) => !(count <= limit))).toEqual([]);
  });

  it('includes all that the protocol needs for a lone put', () => {
    const { services, code } = counts['put, 1 in flight'] as Counts;
    const least = { client: [1, 1, 0], storage: [9, 6, 3], consensus: [3, 3, 0] };
    for (const [service, [wakeUps = 0, batches = 0, syncs = 0]] of Object.entries(least)) {
      const work = services[service as keyof typeof least];
      expect(work.wakeUps).toBeGreaterThanOrEqual(wakeUps);
      expect(work.batches).toBeGreaterThanOrEqual(batches);
      expect(work.syncs).toBeGreaterThanOrEqual(syncs);
      expect(Math.min(work.turns, work.promises, work.buffers)).toBeGreaterThanOrEqual(1);
    }
    expect(Math.min(code.calls, code.closures)).toBeGreaterThanOrEqual(1);
  });
});
