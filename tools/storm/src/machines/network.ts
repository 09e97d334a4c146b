import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { eventually } from '@synod/harness';
import { command } from './command';
import { type Host, IP, type MachineName, MACHINES } from './layout';

// Each machine is a network namespace with a cable to the bridge `fast`. A delayed machine is plugged into `slow` instead, so that only
// its packets pay for the way through user space:
//
//   m1, m2, clients ── fast ── tap ── vde_switch ── wirefilter ── vde_switch ── tap ── slow ── m3
//
// If the hosts are far apart, each cable has a wirefilter of its own, which delays outgoing packets by half the round trip.

const BRIDGES = ['fast', 'slow'] as const;
/** Port on which nothing listens, used to measure round trips. A machine's kernel refuses the connection even if all nodes are down. */
const CLOSED_PORT = 9;

/** Direction in which packets get lost. */
export interface Link {
  readonly from: Host;
  readonly to: Host;
}

/**
 * Creates the machines and connects them. Must run inside `isolated`, which removes the whole network on exit.
 * @param distanceMs round trip between any two hosts; even, because a wirefilter counts whole milliseconds
 */
export async function createNetwork(distanceMs = 0): Promise<void> {
  await ip([
    'link set lo up',
    ...BRIDGES.flatMap((bridge, index) => [
      // Without an address of its own, a bridge takes that of a port, and changes it when the port leaves.
      `link add ${bridge} address 02:00:00:00:00:0${index} type bridge`,
      `link set ${bridge} up`,
      `tuntap add tap-${bridge} mode tap`,
      `link set tap-${bridge} master ${bridge} up`,
    ]),
  ]);
  if (distanceMs > 0) {
    // Otherwise the bridges would answer for the clients' address, and packets would bypass their cable.
    writeFileSync('/proc/sys/net/ipv4/conf/all/arp_ignore', '1');
    await layCable('clients', 'name eth0', distanceMs);
    await ip(['link set eth0 up']);
  }
  await ip([`address add ${IP.clients}/24 dev ${distanceMs > 0 ? 'eth0' : 'fast'}`]);
  for (const machine of MACHINES) {
    await ip([`netns add ${machine}`]);
    await layCable(machine, `name eth0 netns ${machine}`, distanceMs);
    await ip(['link set lo up', `address add ${IP[machine]}/24 dev eth0`, 'link set eth0 up'], ['-netns', machine]);
  }
  for (const bridge of BRIDGES) await openSocket(bridge);
}

/** Connects a host to the bridge `fast`. The port on the bridge has the name of the host. */
async function layCable(host: Host, device: string, distanceMs: number): Promise<void> {
  if (distanceMs === 0) {
    await ip([`link add ${host} type veth peer ${device}`, `link set ${host} master fast up`]);
    return;
  }
  await ip([
    `link add own-${host} up type bridge`,
    `link add veth-${host} type veth peer ${device}`,
    `tuntap add tap-${host} mode tap`,
    `tuntap add ${host} mode tap`,
    `link set veth-${host} master own-${host} up`,
    `link set tap-${host} master own-${host} up`,
    `link set ${host} master fast up`,
  ]);
  await openSocket(host);
  spawn('wirefilter', ['--vde-plug', `${socketOf(host)}:tap://${host}`, '--delay', `LR${distanceMs / 2}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
}

/** Makes the device `tap-NAME` available to a wirefilter. */
async function openSocket(name: string): Promise<void> {
  // The switch ends when its input does, so the input is a pipe that stays open.
  spawn('vde_switch', ['--hub', '--sock', socketOf(name), '--tap', `tap-${name}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  await eventually(`vde_switch to open ${socketOf(name)}`, () => existsSync(`${socketOf(name)}/ctl`));
}

/**
 * Drops packets at the receiver, so that the sender gets no error.
 * @returns function that stops dropping packets and returns the number dropped
 */
export function dropPackets(links: readonly Link[], percent = 100): Promise<() => Promise<number>> {
  return spoilLinks('storm', links, percent < 100 ? `numgen random mod 100 < ${percent}` : '', 'drop');
}

/**
 * Adds a rule of nftables to the receiver of each link.
 * @param table name that no other fault in progress uses
 * @returns function that removes the rules and returns the number of packets that they matched
 */
export async function spoilLinks(
  table: string,
  links: readonly Link[],
  match: string,
  verdict: string,
): Promise<() => Promise<number>> {
  const receivers = [...new Set(links.map(({ to }) => to))];
  for (const receiver of receivers) {
    const senders = links.filter(({ to }) => to === receiver).map(({ from }) => IP[from]);
    const rule = `ip saddr { ${senders.join(', ')} } ${match} counter ${verdict}`;
    await nft(receiver, `table ip ${table} { chain input { type filter hook input priority 0; ${rule}; }; }`);
  }
  return async () => {
    let dropped = 0;
    for (const receiver of receivers) {
      dropped += Number(/packets (\d+)/.exec(await nft(receiver, `list table ip ${table}`))?.[1]);
      await nft(receiver, `delete table ip ${table}`);
    }
    return dropped;
  };
}

/**
 * Delays all packets from and to a machine. The delay varies by a quarter.
 * @returns function that ends the delay
 */
export async function delayPackets(machine: MachineName, delayMs: number): Promise<() => Promise<void>> {
  const delay = `${delayMs}+${Math.floor(delayMs / 4)}`;
  const wire = spawn('wirefilter', ['--vde-plug', BRIDGES.map(socketOf).join(':'), '--delay', delay], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const ended = once(wire, 'exit');
  await ip([`link set ${machine} master slow`]);
  return async () => {
    await ip([`link set ${machine} master fast`]);
    wire.kill();
    await ended;
  };
}

/** Returns the shortest of three round trips from the clients to a machine, in milliseconds; undefined if there is no answer. */
export async function roundTripMs(machine: MachineName): Promise<number | undefined> {
  const times: number[] = [];
  while (times.length < 3) {
    const startMs = performance.now();
    const [error] = (await once(connect(CLOSED_PORT, IP[machine]), 'error')) as [NodeJS.ErrnoException];
    if (error.code !== 'ECONNREFUSED') return undefined;
    times.push(performance.now() - startMs);
  }
  return Math.min(...times);
}

function socketOf(bridge: string): string {
  return `/dev/shm/vde-${bridge}`;
}

function ip(lines: readonly string[], options: readonly string[] = []): Promise<string> {
  return command('ip', [...options, '-batch', '-'], `${lines.join('\n')}\n`);
}

function nft(host: Host, script: string): Promise<string> {
  return host === 'clients' ? command('nft', [script]) : command('ip', ['netns', 'exec', host, 'nft', script]);
}
