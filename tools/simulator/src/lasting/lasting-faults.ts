import type { Cancel } from '@synod/runtime';
import type { Direction, SimNode, World } from '@synod/simulation';
import { SICK_FAULTS, sicken, type SickFault } from './sick-machines';

/** Number of a machine, from 1, or the machine of all clients. Machine 2 runs `consensus-2`, `storage-2` and `coordinator-2`. */
export type Machine = number | 'client';

/**
 * Fault of the link from one machine to another:
 * - `cut`: nothing passes in either direction
 * - `one-way`: nothing passes in this direction
 * - `firewall`: connections that are opened in this direction fail
 * - `narrow`: large packets in this direction are lost
 */
export const LINK_FAULTS = ['cut', 'one-way', 'firewall', 'narrow'] as const;

/**
 * Fault of a whole machine:
 * - `off`, `frozen`: its processes have lost their power, or are suspended
 * - `hung-disk`: no file operation ends
 * - `full-disk`: less than the reserve is free; see `FullDisks`
 * - `isolated`: it reaches only the clients
 * - `no-way-in`, `no-way-out`: a firewall drops all connections to it, or from it
 * - `closed-to-newcomers`: a firewall drops the new connections to it, and leaves the open ones
 */
export const MACHINE_FAULTS = [
  'off',
  'frozen',
  'hung-disk',
  'full-disk',
  'isolated',
  'no-way-in',
  'no-way-out',
  'closed-to-newcomers',
] as const;

/** Fault that never heals by itself. */
export type LastingFault =
  | { readonly kind: (typeof LINK_FAULTS)[number]; readonly from: Machine; readonly to: Machine }
  | { readonly kind: (typeof MACHINE_FAULTS)[number]; readonly at: number }
  | SickFault
  /** Cut between two processes, as if each had a machine of its own. */
  | { readonly kind: 'process-cut'; readonly a: string; readonly b: string };

/** Size of the largest packet on a narrow link. Heartbeats and requests without values are smaller. */
const PACKET_BYTES_MAX = 1_400;

export function machineOf({ name, role }: SimNode<unknown>): Machine {
  return role === 'client' ? 'client' : Number(name.slice(name.lastIndexOf('-') + 1));
}

export function processesOn(world: World, machine: Machine): SimNode<unknown>[] {
  return [...world.nodes.values()].filter((node) => machineOf(node) === machine);
}

export function isSickness(fault: LastingFault): fault is SickFault {
  return SICK_FAULTS.some((kind) => kind === fault.kind);
}

/** Begins a fault. Call the returned function before the healing, because some faults keep coming back. */
export function inject(world: World, fault: LastingFault): Cancel {
  if (isSickness(fault))
    return sicken(world, fault.kind, processesOn(world, fault.at), bothWays(outOf(world, fault.at)));
  injectOnce(world, fault);
  return () => undefined;
}

function injectOnce(world: World, fault: Exclude<LastingFault, SickFault>): void {
  const { network } = world;
  switch (fault.kind) {
    case 'cut':
      return network.cut(bothWays(between(world, fault.from, fault.to)));
    case 'one-way':
      return network.cut(between(world, fault.from, fault.to));
    case 'firewall':
      return network.firewall(between(world, fault.from, fault.to));
    case 'narrow':
      return network.narrow(between(world, fault.from, fault.to), PACKET_BYTES_MAX);
    case 'process-cut':
      return network.cut(bothWays([{ from: fault.a, to: fault.b }]));
    case 'off':
      return processesOn(world, fault.at).forEach((node) => node.kill('power'));
    case 'frozen':
      return processesOn(world, fault.at).forEach((node) => node.pause());
    case 'hung-disk':
      return processesOn(world, fault.at).forEach((node) => node.disk.stop());
    case 'full-disk':
      return;
    case 'isolated':
      return network.cut(bothWays(outOf(world, fault.at).filter(({ to }) => world.node(to).role === 'server')));
    case 'no-way-in':
      return network.firewall(outOf(world, fault.at).map(reversed));
    case 'closed-to-newcomers':
      return network.firewall(outOf(world, fault.at).map(reversed), 'new');
    case 'no-way-out':
      return network.firewall(outOf(world, fault.at));
  }
}

/**
 * Extends each blocked link between two processes to their machines, and restores the links within each machine. The nemesis knows only
 * processes, but a cable or a switch fails for all processes behind it.
 */
export function widenToMachines(world: World): void {
  const nodes = [...world.nodes.values()];
  const machines = [...new Set(nodes.map(machineOf))];
  for (const from of machines) {
    world.network.clear(new Set(processesOn(world, from).map(({ name }) => name)));
    for (const to of machines) {
      const links = between(world, from, to);
      if (links.some((link) => world.network.link(link.from, link.to).blocked)) world.network.cut(links);
    }
  }
}

function between(world: World, from: Machine, to: Machine): Direction[] {
  return processesOn(world, from).flatMap((a) => processesOn(world, to).map((b) => ({ from: a.name, to: b.name })));
}

function outOf(world: World, machine: number): Direction[] {
  const others = new Set([...world.nodes.values()].map(machineOf).filter((other) => other !== machine));
  return [...others].flatMap((other) => between(world, machine, other));
}

function reversed({ from, to }: Direction): Direction {
  return { from: to, to: from };
}

function bothWays(directions: readonly Direction[]): Direction[] {
  return [...directions, ...directions.map(reversed)];
}
