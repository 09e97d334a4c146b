import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Draws } from '@synod/simulation';
import { CHECK_SECONDS, type Cluster } from '../machines/cluster';
import { RESERVE_BYTES } from '../machines/disk';
import { type Host, type MachineName, MACHINES } from '../machines/layout';
import { delayPackets, dropPackets, type Link, roundTripMs } from '../machines/network';
import type { NodeProcess } from '../machines/node-process';
import { type Flip, flipBits, remains } from './bit-flips';
import type { Cut, Fault, Place, Victims } from './schedule';

/** Fault in progress. */
export interface Injected {
  /** Description of the fault, with the machine or processes that it hit. */
  readonly what: string;
  /** Ends the fault. Returns a measurement that shows its effect; undefined if there is none, as when the victim was dead already. */
  heal(): Promise<string | undefined>;
}

/** Time until a clock change is visible in a node's responses. Both libfaketime and the `Date` header cache the time for one second. */
const CLOCK_SHOWS_MS = 2_200;
/** Tolerance of a clock measurement. It allows for network delay and the one-second resolution of the `Date` header. */
const CLOCK_ERROR_SECONDS = 4;

/** Folder of the store in the data folder of a storage node. */
const STORE_FOLDER = 'tables';
/** Time for which a flip of bits waits for the node to notice. It covers the pause between two scrubs, and one scrub. */
const NOTICE_MS = 1_500 * CHECK_SECONDS;
const POLL_MS = 500;

/** Starts a fault. */
export async function inject(cluster: Cluster, fault: Fault): Promise<Injected> {
  if ('victims' in fault) {
    const victims = await processesOf(cluster, fault.victims);
    const names = fault.victims.scope === 'cluster' ? 'all nodes' : victims.map(({ node }) => node.id).join(', ');
    return { what: names, heal: fault.kind === 'kill' ? await kill(victims) : pause(victims) };
  }
  if (fault.kind === 'move') return { what: `off ${fault.node} and back`, heal: await move(cluster, fault.node) };
  if (fault.kind === 'flipped bits') return flip(cluster, fault);
  const machine = await machineOf(cluster, fault.place);
  switch (fault.kind) {
    case 'partition':
    case 'one-way partition':
      return { what: `${machine}, ${fault.cut}`, heal: await drop(linksOf(fault.cut, machine), 100) };
    case 'loss':
      return {
        what: `${machine}, ${fault.percent} %`,
        heal: await drop(linksOf('from-everybody', machine), fault.percent),
      };
    case 'delay':
      return { what: `${machine}, ${fault.delayMs} ms each way`, heal: await delay(machine, fault.delayMs) };
    case 'low disk':
      return { what: machine, heal: await lowDisk(cluster, machine) };
    case 'full disk':
      return { what: machine, heal: await fullDisk(cluster, machine) };
    case 'clock jump':
      return { what: `${machine}, ${fault.seconds} s`, heal: await jump(cluster, machine, fault.seconds) };
  }
}

type Heal = Injected['heal'];

async function kill(victims: readonly NodeProcess[]): Promise<Heal> {
  const killed = (await Promise.all(victims.map((victim) => victim.kill()))).filter(Boolean).length;
  return async () => {
    for (const victim of victims) victim.start();
    return killed > 0 ? `${killed} ended by SIGKILL` : undefined;
  };
}

function pause(victims: readonly NodeProcess[]): Heal {
  for (const victim of victims) victim.signal('SIGSTOP');
  return async () => {
    const stopped = victims.filter((victim) => victim.isStopped()).length;
    for (const victim of victims) victim.signal('SIGCONT');
    return stopped > 0 ? `${stopped} stopped, says the kernel` : undefined;
  };
}

async function drop(links: readonly Link[], percent: number): Promise<Heal> {
  const end = await dropPackets(links, percent);
  return async () => {
    const dropped = await end();
    return dropped > 0 ? `${dropped} packets dropped` : undefined;
  };
}

async function delay(machine: MachineName, delayMs: number): Promise<Heal> {
  const end = await delayPackets(machine, delayMs);
  return async () => {
    const measuredMs = (await roundTripMs(machine)) ?? 0;
    await end();
    return measuredMs > delayMs ? `round trip of ${Math.round(measuredMs)} ms` : undefined;
  };
}

async function lowDisk(cluster: Cluster, machine: MachineName): Promise<Heal> {
  const { disk } = cluster.machines[machine];
  await disk.shrink();
  return async () => {
    const freeBytes = await disk.freeBytes();
    await disk.free();
    return freeBytes < RESERVE_BYTES ? `${Math.round(freeBytes / 2 ** 20)} MiB free` : undefined;
  };
}

async function fullDisk(cluster: Cluster, machine: MachineName): Promise<Heal> {
  const { disk } = cluster.machines[machine];
  const processes = cluster.processesOn(machine);
  const endsBefore = processes.map(({ judge }) => judge.endsOnFullDisk);
  for (const { judge } of processes) judge.diskBecame('full');
  await disk.fill();
  return async () => {
    await disk.free();
    for (const { judge } of processes) judge.diskBecame('free');
    const ended = processes.filter(({ judge }, index) => judge.endsOnFullDisk !== endsBefore[index]);
    for (const each of ended) each.start();
    return ended.length > 0 ? `ENOSPC ended ${ended.map(({ node }) => node.id).join(', ')}` : undefined;
  };
}

async function jump(cluster: Cluster, machine: MachineName, seconds: number): Promise<Heal> {
  const { clock } = cluster.machines[machine];
  clock.set(seconds);
  await sleep(CLOCK_SHOWS_MS);
  return async () => {
    const nodes = cluster.processesOn(machine).map(({ node }) => node);
    let evidence: string | undefined;
    for (const node of nodes.slice(0, 2)) {
      const offset = await cluster.clockOffsetSeconds(node);
      if (offset === undefined || Math.abs(offset - seconds) > CLOCK_ERROR_SECONDS) continue;
      evidence = `${node.id} is off by ${offset} s`;
      break;
    }
    clock.set(0);
    return evidence;
  };
}

/** Drains a storage node. The end of the fault lets the node have replicas again, which interrupts or reverses the moves. */
async function move({ operator }: Cluster, node: string): Promise<Heal> {
  const before = await operator.replicas();
  const isDraining = await operator.drain(node);
  return async () => {
    await operator.undrain(node);
    const added = (await operator.replicas()).filter((replica) => !before.includes(replica)).length;
    return isDraining && added > 0 ? `${added} new replicas` : undefined;
  };
}

/**
 * Flips bits in the store of a storage node. Flips more if the store deletes the damaged files unread. The storm does not undo the damage:
 * the node must find and repair it.
 */
function flip(cluster: Cluster, fault: Fault & { kind: 'flipped bits' }): Injected {
  const victim = cluster.processes.find(({ node }) => node.id === fault.node);
  if (victim === undefined) throw new Error(`there is no node ${fault.node}`);
  const { judge, node } = victim;
  const folder = path.join(cluster.dataFolderOf(node), STORE_FOLDER);
  const draws = new Draws(fault.seed, 'storm', 'flipped bits');
  const reportsBefore = judge.damageReports;
  const flips: Flip[] = [];
  const flipMore = (): void => {
    const more = flipBits(folder, fault.files, draws);
    flips.push(...more);
    cluster.flips.push(...more);
  };
  judge.storeBecame('damaged');
  flipMore();
  const heal: Heal = async () => {
    for (const untilMs = performance.now() + NOTICE_MS; performance.now() < untilMs;) {
      await sleep(POLL_MS);
      if (judge.damageReports > reportsBefore)
        return `corruption reported after flips in ${flips.map(({ file }) => path.basename(file)).join(', ')}`;
      if (!flips.some(remains)) flipMore();
    }
    return undefined;
  };
  return { what: node.id, heal };
}

/** Returns the directions in which a partition around a machine drops packets. */
export function linksOf(cut: Cut, machine: MachineName): Link[] {
  const others = MACHINES.filter((other) => other !== machine);
  const inward = (hosts: readonly Host[]): Link[] => hosts.map((from) => ({ from, to: machine }));
  const outward = (hosts: readonly Host[]): Link[] => hosts.map((to) => ({ from: machine, to }));
  const both = (hosts: readonly Host[]): Link[] => [...inward(hosts), ...outward(hosts)];
  switch (cut) {
    // Clients still reach the machine, so a deposed leader could give them old data.
    case 'from-machines':
      return both(others);
    case 'from-everybody':
      return both([...others, 'clients']);
    // The third machine reaches both sides.
    case 'from-one-machine':
      return both(others.slice(0, 1));
    case 'all-from-all':
      return MACHINES.flatMap((from) => MACHINES.filter((to) => to !== from).map((to) => ({ from, to })));
    case 'deaf':
      return inward(others);
    case 'mute':
      return outward(others);
  }
}

async function machineOf(cluster: Cluster, place: Place): Promise<MachineName> {
  return place === 'leader' ? ((await cluster.leader())?.machine ?? 'm1') : place;
}

async function processesOf(cluster: Cluster, victims: Victims): Promise<readonly NodeProcess[]> {
  switch (victims.scope) {
    case 'node':
      return cluster.processes.filter(({ node }) => node.id === victims.id);
    case 'service':
      return cluster.processes.filter(({ node }) => node.service === victims.service);
    case 'machine':
      return cluster.processesOn(await machineOf(cluster, victims.place));
    case 'leader':
      return cluster.processesOn(await machineOf(cluster, 'leader')).filter(({ node }) => node.service === 'consensus');
    case 'cluster':
      return cluster.processes;
  }
}
