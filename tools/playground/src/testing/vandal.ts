import { Draws } from '@synod/simulation';
import type { Scene } from '../model/scene';
import { type ChapterId, type Command, linkName } from '../model/script';
import { Reader } from './reader';

/** Gives random commands at random times. Stops early at a broken invariant. */
export async function vandalize(chapter: ChapterId, seed: number, commandCount: number): Promise<Reader> {
  const reader = await Reader.open(chapter, seed);
  const draws = new Draws(seed, 'vandal', chapter);
  for (let left = commandCount; left > 0 && reader.frame.violation === undefined; left--) {
    const { verb, target } = draws.pick(draws.pick(offers(reader.frame.scene).filter(({ length }) => length > 0)));
    await reader.give(verb, target);
    await reader.wait(draws.pick([0, 50, 100, 200, 1_000]));
  }
  return reader;
}

/**
 * Returns the available commands in groups, for random selection. Repair commands and workload commands get their own groups, so that they
 * are picked often enough for the cluster to make progress.
 */
function offers({ nodes, flights, cuts, commands }: Scene): Command[][] {
  const of = (things: Scene['nodes'] | Scene['flights']): Command[] =>
    things.flatMap(({ id, verbs }) => verbs.map((verb) => ({ verb, target: id })));
  const links = nodes
    .slice(1)
    .map(({ id }, index): Command => ({ verb: 'cut', target: linkName(id, nodes[index]?.id ?? '') }));
  const only = (...verbs: Command['verb'][]): Command[] => of(nodes).filter(({ verb }) => verbs.includes(verb));
  return [
    [...of(nodes), ...links],
    of(flights),
    [...only('restart', 'start-disk', 'speed-up'), ...cuts.map((target): Command => ({ verb: 'heal', target }))],
    [...only('write'), ...commands],
  ];
}
