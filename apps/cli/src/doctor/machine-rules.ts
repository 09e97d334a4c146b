import { type StoreState, votersOf } from '@synod/metadata';
import { cordonText, sicknessAdvice, sicknessText } from '../store/sick-machines';
import { SYNOD } from '../terminal';
import { type Facts, type Finding, problem, warning } from './facts';

const LISTED_SHARDS_MAX = 10;
const OWN_MACHINE = ['127.0.0.1', '[::1]'];

export function sickness({ sickMachines = [] }: Facts): Finding[] {
  return sickMachines.map((machine) =>
    problem(
      'machine-sick',
      `${sicknessText(machine).replace(/^the/, 'The')}. It leads nothing while others can, but another failure would slow or stop the cluster.`,
      `${sicknessAdvice(machine)} It leads again after a time of health; see "Sick machines" in docs/operate/repair.md.`,
    ),
  );
}

export function cordons({ settings: { cordoned } }: StoreState): Finding[] {
  if (cordoned === undefined) return [];
  const advice = `When the work there is done, run "${SYNOD} node uncordon" with ${cordoned.length === 1 ? 'that name' : 'those names'}.`;
  return [warning('cordoned', `${cordonText(cordoned)}, so the other nodes carry more load.`, advice)];
}

/** Reports each machine that holds the majority of a shard or of the consensus members, if the cluster has several machines. */
export function majoritiesOnOneMachine({ shards }: StoreState, { nodes }: Facts): Finding[] {
  const machines = new Set(nodes.flatMap(({ address }) => machineOf(address) ?? []));
  if (machines.size < 2) return [];
  const members = nodes.filter(({ service }) => service === 'consensus');
  return [...machines].flatMap((machine): Finding[] => {
    const local = nodes.filter(({ address }) => machineOf(address) === machine);
    const storage = new Set(local.filter(({ service }) => service === 'storage-shard').map(({ nodeId }) => nodeId));
    const exposed = shards
      .filter(({ report }) => holdsForMost(votersOf(report), ({ nodeId }) => storage.has(nodeId)))
      .map(({ report }) => report.shard);
    return [
      exposed.length > 0 &&
        warning(
          'majority-on-one-machine',
          `The machine ${machine} has a majority of the replicas of ${shardsText(exposed)}. Without that machine, their keys cannot be read or written.`,
          'Run storage nodes on at least three machines, and give the nodes of each machine a --zone of their own; see docs/operate/networks.md.',
        ),
      holdsForMost(members, (member) => local.includes(member)) &&
        warning(
          'majority-on-one-machine',
          `The machine ${machine} has a majority of the consensus members. Without that machine, the whole cluster stops.`,
          'Run the members on at least three machines; see "Members" in docs/operate/nodes.md.',
        ),
    ].filter((finding) => finding !== false);
  });
}

/** Returns the host of an advertised address. A node that is not registered has no address. */
function machineOf(address: string | undefined): string | undefined {
  const host = address?.replace(/:\d+$/, '').toLowerCase();
  return host !== undefined && OWN_MACHINE.includes(host) ? 'localhost' : host;
}

function holdsForMost<T>(all: readonly T[], test: (each: T) => boolean): boolean {
  return 2 * all.filter(test).length > all.length;
}

function shardsText(shards: readonly number[]): string {
  const more = shards.length - LISTED_SHARDS_MAX;
  const listed = shards.slice(0, LISTED_SHARDS_MAX).join(', ');
  return `${shards.length === 1 ? 'shard' : 'shards'} ${listed}${more > 0 ? ` and ${more} more` : ''}`;
}
