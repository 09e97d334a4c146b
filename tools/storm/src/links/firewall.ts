import { command } from '../machines/command';

// All processes share the loopback device of one network namespace. A machine is an address on which its nodes listen, and a group id
// under which they run. The first packet of a connection marks the connection with the machine that opened it. So a rule can tell
// "1 connects to 2" from "2 connects to 1", and still hits the packets of both directions.

export const MACHINES = [1, 2, 3] as const;
export type Machine = (typeof MACHINES)[number];

/** Connections that one host opens to a machine. */
export interface Route {
  readonly from: Machine | 'client';
  readonly to: Machine;
}

const CLIENT_MARK = 9;
/** Rules for the packets of a broken route. A reset passes, or the sender would never learn of a rejection. */
const RULES = {
  drop: 'counter drop',
  reject: 'tcp flags & rst == 0 counter reject with tcp reset',
  'drop-large': 'meta length > 1000 counter drop',
};
export type Treatment = keyof typeof RULES;

export function addressOf(machine: Machine): string {
  return `127.0.0.${10 + machine}`;
}

export function groupOf(machine: Machine): number {
  return 61_000 + machine;
}

/** Starts the loopback device, and begins to mark connections. Must run inside `isolated`. */
export async function createNetwork(): Promise<void> {
  await command('ip', ['link', 'set', 'lo', 'up']);
  const marks = MACHINES.map((machine) => `ct state new meta skgid ${groupOf(machine)} ct mark set ${machine};`);
  const rules = `ct state new ct mark 0 ct mark set ${CLIENT_MARK}; ${marks.join(' ')}`;
  await command('nft', [`table ip marks { chain output { type filter hook output priority 0; ${rules} }; }`]);
}

/** Breaks routes for good, including their open connections. */
export async function breakRoutes(routes: readonly Route[], treatment: Treatment): Promise<void> {
  const rules = routes.map(
    ({ from, to }) =>
      `ct mark ${from === 'client' ? CLIENT_MARK : from} ct original ip daddr ${addressOf(to)} ${RULES[treatment]};`,
  );
  await command('nft', [`table ip fault { chain input { type filter hook input priority 0; ${rules.join(' ')} }; }`]);
}

/** Returns the number of packets that the broken routes have lost. */
export async function lostPackets(): Promise<number> {
  const table = await command('nft', ['list table ip fault']);
  return [...table.matchAll(/packets (\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0);
}
