import { balance, type Loaded, type Transfer } from './balance';

class Candidate implements Loaded {
  readonly share = 1;
  readonly led = new Set<number>();

  constructor(readonly id: string) {}

  get load(): number {
    return this.led.size;
  }
}

/**
 * Chooses each shard's leader, spreading the leaders evenly across nodes (invariant `leaders-are-spread`). A leader changes only if that
 * improves the balance.
 * @param candidates nodes that may lead each shard
 * @param present current leader of each shard, if any
 * @returns the new leader of each shard; undefined for a shard without candidates
 */
export function spreadLeaders(
  candidates: readonly (readonly string[])[],
  present: readonly (string | undefined)[] = [],
): (string | undefined)[] {
  const nodes = new Map([...new Set(candidates.flat())].sort().map((id) => [id, new Candidate(id)]));
  const choices = candidates.map((ids) => ids.map((id) => nodes.get(id) as Candidate));
  const leaders = candidates.map((): string | undefined => undefined);
  const appoint = (shard: number, node: Candidate | undefined): void => {
    node?.led.add(shard);
    leaders[shard] = node?.id;
  };
  for (const [shard, choice] of choices.entries()) {
    const incumbent = choice.find(({ id }) => id === present[shard]);
    appoint(shard, incumbent);
  }
  for (const [shard, choice] of choices.entries()) {
    if (leaders[shard] === undefined) appoint(shard, choice.toSorted((a, b) => a.load - b.load)[0]);
  }
  function* transfersFrom(from: Candidate): Generator<Transfer<Candidate>> {
    for (const shard of from.led) for (const to of choices[shard] ?? []) yield { shard, from, to };
  }
  balance([...nodes.values()], {
    search: () => transfersFrom,
    apply: ({ shard, from, to }) => {
      from.led.delete(shard);
      appoint(shard, to);
    },
  });
  return leaders;
}
