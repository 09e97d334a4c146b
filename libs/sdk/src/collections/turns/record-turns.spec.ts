import { callWithin, UNLIMITED } from '@synod/runtime';
import { MemoryCluster } from '@synod/store-client/testing';
import { Chain, type Link } from './chain';
import { RecordTurns, type Round } from './record-turns';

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

/** Lets further calls wait. Returns the rounds in which they have got their turns so far. */
function queueUp(turns: RecordTurns, count: number): Round[] {
  const rounds: Round[] = [];
  for (let index = 0; index < count; index++)
    void Promise.resolve(turns.next(turns.enter(UNLIMITED))).then((round) => rounds.push(round));
  return rounds;
}

function chainWithWrite(takesSuccessor = () => true): Chain {
  return Object.assign(new Chain({ takesSuccessor }, KEY, MISSING), { last: {} as Link });
}

it.each([
  [0, 'won', 32],
  [1, 'won', 34],
  [200, 'won', 256],
  [1, 'lost', 16],
  [9, 'lost', 2],
] as const)('after %i turns were %s, a chain leaves with the %i oldest writers', async (count, outcome, length) => {
  const { turns, round } = await bench();
  for (let index = 0; index < count; index++) turns.record(outcome);
  queueUp(turns, 300);
  const chain = turns.open(round, chainWithWrite());
  const tickets = [];
  for (; round.holder !== undefined; turns.pass(round)) tickets.push(round.holder.ticket);
  expect([tickets, chain.isOpen]).toEqual([Array.from({ length }, (_, index) => index), false]);
});

it('the turn does not pass along a closed chain', async () => {
  const { turns, round } = await bench();
  queueUp(turns, 1);
  turns.open(
    round,
    chainWithWrite(() => false),
  );
  turns.pass(round);
  expect(round.holder).toBeUndefined();
});

it('a chain takes no further writer after 20 ms', async () => {
  const { time, turns, round } = await bench();
  queueUp(turns, 1);
  turns.open(round, chainWithWrite());
  await time.advance(20_001);
  turns.pass(round);
  expect(round.holder).toBeUndefined();
});

it('a chain leaves without a writer whose function takes long', async () => {
  const { time, turns, round } = await bench();
  queueUp(turns, 1);
  const chain = turns.open(round, chainWithWrite());
  turns.pass(round);
  expect(chain.isOpen).toBe(true);
  await time.advance(20_000);
  expect(chain.isOpen).toBe(false);
});

it('the next round waits for all results, and begins with the writer that must try again', async () => {
  const { time, turns, first, round } = await bench();
  const second = turns.enter(UNLIMITED);
  void turns.next(second);
  turns.open(round, chainWithWrite());
  turns.pass(round);
  turns.pass(round);
  const later = queueUp(turns, 1);
  turns.leave(first);
  const again = turns.next(second);
  await time.settle();
  expect(later.length).toBe(0);
  expect((await again).holder).toBe(second);
});

it('stuck writers are overtaken ever sooner, until a write succeeds', async () => {
  const { time, turns } = await bench();
  const rounds = queueUp(turns, 9);
  const countAfter = (us: number): Promise<number> => time.advance(us).then(() => rounds.length);
  expect([await countAfter(249_999), await countAfter(1), await countAfter(125_000)]).toEqual([0, 1, 2]);
  turns.record('won');
  expect([await countAfter(62_500), await countAfter(124_999), await countAfter(1)]).toEqual([3, 3, 4]);
});

it('an overtaken writer sends its chain, and passes the turn to nobody', async () => {
  const { time, turns, round } = await bench();
  queueUp(turns, 2);
  await time.advance(250_000);
  const chain = turns.open(round, chainWithWrite());
  turns.pass(round);
  expect([round.holder, chain.isOpen]).toEqual([undefined, false]);
});

it('a record refuses more than 262,144 writers, until one leaves', async () => {
  const { turns, first } = await bench();
  for (let count = 1; count < 262_144; count++) turns.enter(first.call);
  expect(() => turns.enter(UNLIMITED)).toThrow('262144 writes of one record');
  turns.leave(first);
  expect(() => turns.enter(UNLIMITED)).not.toThrow();
});
