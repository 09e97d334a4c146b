import type { Synod } from '@synod/sdk';
import { median, table, whole } from '../measure';
import { fill } from '../store/keys';

const ROWS = { live: 'unrelated write beside live pages', liveCount: 'unrelated write beside live counts' } as const;
const [FEW, MANY] = [10, 1_000];
const WRITES = 2_000;
const INFLIGHT = 16;
const ROUNDS = 5;

/** Compares the client's processor time for a write beside many live queries and beside few. Returns a table, if `only` selects a row. */
export async function liveQueryTables(synod: Synod, only: RegExp): Promise<string[]> {
  const rows: string[][] = [];
  for (const call of ['live', 'liveCount'] as const) {
    if (!only.test(ROWS[call])) continue;
    const [few, many]: [number[], number[]] = [[], []];
    for (let round = 0; round <= ROUNDS; round++) {
      few.push(await writeCostUs(synod, call, FEW, round));
      many.push(await writeCostUs(synod, call, MANY, round));
    }
    // The first round is a warm-up.
    const [fewUs, manyUs] = [median(few.slice(1)), median(many.slice(1))];
    rows.push([ROWS[call], whole(fewUs), whole(manyUs), (manyUs / fewUs).toFixed(2)]);
  }
  const header = ['client CPU µs', `${FEW} queries`, `${whole(MANY)} queries`, 'ratio'];
  return rows.length === 0 ? [] : [table([header, ...rows])];
}

async function writeCostUs(synod: Synod, call: keyof typeof ROWS, count: number, round: number): Promise<number> {
  const tasks = await synod.collection(`${call}-${count}-${round}`, { key: ['id'], indexes: { byOwner: ['owner'] } });
  const aborter = new AbortController();
  const loops = Array.from({ length: count }, (_, owner): AsyncIterator<unknown> => {
    const loop = tasks.find({ isOpen: true, owner })[call]({ signal: aborter.signal });
    return loop[Symbol.asyncIterator]();
  });
  await Promise.all(loops.map((loop) => loop.next()));
  const changes = loops.map((loop) => loop.next());
  const start = process.cpuUsage();
  await fill(WRITES, (id) => tasks.insert({ id, isOpen: true, owner: -1, text: 'x'.repeat(300) }), INFLIGHT);
  // Changes arrive in order, so the client has handled all others before this one.
  await tasks.insert({ id: -1, isOpen: true, owner: count - 1 });
  await changes.at(-1);
  const { user, system } = process.cpuUsage(start);
  aborter.abort();
  await Promise.all(changes);
  return (user + system) / WRITES;
}
