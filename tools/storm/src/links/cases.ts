import { type Machine, MACHINES, type Route, type Treatment } from './firewall';

/** Machines that play a part when the fault begins. */
export interface Roles {
  readonly oracle: Machine;
  /** Machine of the leading master. */
  readonly master: Machine;
}

/** Cluster with one fault that stays. */
export interface LinkCase {
  readonly routes: (roles: Roles) => Route[];
  readonly treatment: Treatment;
  readonly shards?: 'auto';
  readonly secure?: true;
}

/** Returns the machine at the far end of the oracle's link. It has a master, so that the fault also hits jobs. */
function farEnd({ oracle, master }: Roles): Machine {
  if (master !== oracle) return master;
  return oracle === 1 ? 2 : 1;
}

function oracleLink(roles: Roles): Route[] {
  return linkBetween(roles.oracle, farEnd(roles));
}

function linkBetween(a: Machine, b: Machine): Route[] {
  return [
    { from: a, to: b },
    { from: b, to: a },
  ];
}

/** Cases by their descriptions. */
export const CASES: Readonly<Record<string, LinkCase>> = {
  "the oracle's link drops all packets": { routes: oracleLink, treatment: 'drop' },
  "the oracle's link drops all packets, with --shards auto": { routes: oracleLink, treatment: 'drop', shards: 'auto' },
  "the oracle's link drops all packets, in a secure cluster": { routes: oracleLink, treatment: 'drop', secure: true },
  "the oracle's link resets all connections": { routes: oracleLink, treatment: 'reject' },
  "the oracle's link drops large packets": { routes: oracleLink, treatment: 'drop-large' },
  "one machine cannot connect to the oracle's machine": {
    routes: (roles) => [{ from: farEnd(roles), to: roles.oracle }],
    treatment: 'drop',
  },
  'the link between the masters drops all packets': {
    routes: () => linkBetween(1, 2),
    treatment: 'drop',
  },
  "the client cannot connect to the leading master's machine": {
    routes: ({ master }) => [{ from: 'client', to: master }],
    treatment: 'drop',
  },
  "nobody can connect to the oracle's machine": {
    routes: ({ oracle }) =>
      [...MACHINES.filter((other) => other !== oracle), 'client' as const].map((from) => ({ from, to: oracle })),
    treatment: 'drop',
  },
};
