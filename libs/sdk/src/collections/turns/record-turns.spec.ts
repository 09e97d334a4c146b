import { callWithin, UNLIMITED } from '@synod/runtime';
import { MemoryCluster } from '@synod/store-client/testing';
import { Chain } from './chain';
import { RecordTurns } from './record-turns';

const KEY = Buffer.from('k');
const MISSING = { value: undefined, version: 0n };

async function bench() {
  const cluster = new MemoryCluster(1);
  const store = cluster.client();
  await cluster.time.until(store.routing.ready());
  const turns = new RecordTurns(store.router.waits, () => 0);
  const first = turns.enter(UNLIMITED);
  return { time: cluster.time, store, turns, first, round: await turns.next(first) };
}

it('a read that leads to no write serves only the calls that began before it', async () => {
  const { store, turns, first, round } = await bench();
  const [second, third] = [turns.next(turns.enter(UNLIMITED)), turns.next(turns.enter(UNLIMITED))];
  turns.open(round, new Chain(store.writes, KEY, MISSING));
  turns.leave(first);
  const next = await second;
  expect(next.chain === undefined).toBe(true);
  turns.open(next, new Chain(store.writes, KEY, MISSING));
  turns.pass(next);
  expect((await third) === next).toBe(true);
});

it('a waiting call ends at its own deadline, and the turn passes it by', async () => {
  const { time, store, turns, first } = await bench();
  const [hasty, patient] = [turns.enter(callWithin(store.router.waits.clock, 1_000)), turns.enter(UNLIMITED)];
  const [missed, turn] = [turns.next(hasty), turns.next(patient)];
  await expect(time.until(Promise.resolve(missed))).rejects.toMatchObject({ kind: 'unavailable' });
  turns.leave(hasty);
  turns.leave(first);
  expect((await turn).holder).toBe(patient);
});
