import { Draws } from '@synod/simulation';
import { type Host, type MachineName, MACHINES, NODES } from '../machines/layout';
import { type Link, spoilLinks } from '../machines/network';
import type { Injected } from './injection';
import type { Scheduled } from './schedule';

export const LASTING_KINDS = ['link', 'reset', 'one-way', 'large-packets', 'client-link', 'no-way-in'] as const;
export type LastingKind = (typeof LASTING_KINDS)[number];

/** Fault of one link or one machine that holds for a whole round. */
export interface LastingFault {
  readonly kind: LastingKind;
  readonly machine: MachineName;
  /** Far end, if the fault hits a link between two machines. */
  readonly other: MachineName;
}

/** One round in this many has a lasting fault, beginning with the second. */
const EVERY_ROUNDS = 3;
/** Packets towards the port of a node, which are those of connections that the sender has opened. The storm's measurements use other ports. */
const TO_NODES = `tcp dport { ${NODES.flatMap(({ ports }) => [ports.client, ports.peer ?? []].flat()).join(', ')} }`;

/**
 * Returns a round's lasting fault, if it has one. The fault always hits the machine whose store the round damages. Otherwise the two faults
 * together would leave no connected majority, and no progress could be demanded.
 * @param wanted kind of fault for every round; by default, only some rounds have one
 */
export function drawLasting(
  seed: number,
  round: number,
  lanes: readonly (readonly Scheduled[])[],
  wanted?: LastingKind | 'any',
): LastingFault | undefined {
  if (wanted === undefined && round % EVERY_ROUNDS !== 2) return undefined;
  const draws = new Draws(seed, 'storm', `round ${round}, lasting fault`);
  const [damaged] = lanes.flat().flatMap(({ fault }) => (fault.kind === 'flipped bits' ? fault.node : []));
  const machine = NODES.find(({ id }) => id === damaged)?.machine ?? draws.pick(MACHINES);
  const other = draws.pick(MACHINES.filter((each) => each !== machine));
  return { kind: wanted === undefined || wanted === 'any' ? draws.pick(LASTING_KINDS) : wanted, machine, other };
}

/** Starts a lasting fault. */
export async function injectLasting(fault: LastingFault): Promise<Injected> {
  const { links, match, verdict = 'drop' } = rulesOf(fault);
  const end = await spoilLinks('lasting', links, match, verdict);
  return {
    what: `${fault.kind}: ${links.map(({ from, to }) => `${from} to ${to}`).join(', ')}`,
    heal: async () => {
      const lost = await end();
      return lost > 0 ? `${lost} packets lost` : undefined;
    },
  };
}

function rulesOf({ kind, machine, other }: LastingFault): { links: Link[]; match: string; verdict?: string } {
  const inward = (hosts: readonly Host[]): Link[] => hosts.map((from) => ({ from, to: machine }));
  const both = [...inward([other]), { from: machine, to: other }];
  switch (kind) {
    case 'link':
      return { links: both, match: '' };
    case 'reset':
      return { links: both, match: TO_NODES, verdict: 'reject with tcp reset' };
    case 'one-way':
      return { links: inward([other]), match: TO_NODES };
    case 'large-packets':
      return { links: both, match: 'meta length > 1000' };
    case 'client-link':
      return { links: inward(['clients']), match: TO_NODES };
    case 'no-way-in':
      return { links: inward([...MACHINES.filter((each) => each !== machine), 'clients']), match: TO_NODES };
  }
}
