import type { Draws } from './draw';
import type { CutForm } from './fault-plan';
import type { Direction } from './network';

/**
 * Returns the directions that are blocked by a network cut. The forms follow Jepsen's partitions:
 *
 * - `partition`: two sides cannot reach each other.
 * - `one-way`: messages from one side to the other are lost. Messages in the opposite direction arrive.
 * - `ring`: each server reaches a different majority of the servers.
 * - `bridge`: two halves cannot reach each other, but one server reaches both halves.
 *
 * Clients are affected only by `partition` and `one-way`. Each client is on a random side.
 */
export function drawCut(
  form: CutForm,
  servers: readonly string[],
  clients: readonly string[],
  draws: Draws,
): Direction[] {
  const order = draws.shuffled(servers);
  switch (form) {
    case 'partition':
      return between(...sides(order, clients, draws), 'both');
    case 'one-way':
      return between(...sides(order, clients, draws), 'one-way');
    case 'bridge': {
      const rest = order.slice(1);
      const middle = Math.ceil(rest.length / 2);
      return between(rest.slice(0, middle), rest.slice(middle), 'both');
    }
    case 'ring':
      return ringOf(order);
  }
}

/**
 * Splits the servers and clients into the two sides of a network partition. All split sizes are equally likely, so a single server is often
 * cut off.
 */
function sides(order: readonly string[], clients: readonly string[], draws: Draws): [string[], string[]] {
  const size = order.length < 2 ? 1 : draws.between(1, order.length - 1);
  const [left, right] = [order.slice(0, size), order.slice(size)];
  for (const client of clients) (draws.chance(1, 2) ? left : right).push(client);
  return [left, right];
}

function ringOf(order: readonly string[]): Direction[] {
  const count = order.length;
  // Number of neighbours that each server reaches on each side. A server and its neighbours form a majority. With three servers or fewer,
  // the neighbours are all other servers, so cut one pair instead.
  const hand = Math.ceil(Math.floor(count / 2) / 2);
  if (2 * hand + 1 >= count) return between(order.slice(0, 1), order.slice(1, 2), 'both');
  const far = (a: number, b: number): boolean => Math.min((a - b + count) % count, (b - a + count) % count) > hand;
  return order.flatMap((from, a) => order.filter((_, b) => far(a, b)).map((to) => ({ from, to })));
}

function between(left: readonly string[], right: readonly string[], way: 'both' | 'one-way'): Direction[] {
  const there = left.flatMap((from) => right.map((to) => ({ from, to })));
  return way === 'one-way' ? there : [...there, ...there.map(({ from, to }) => ({ from: to, to: from }))];
}
