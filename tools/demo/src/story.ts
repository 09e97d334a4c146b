/** Chapter of the demo, with a title and an introduction. */
export interface Chapter {
  readonly name: string;
  readonly introduction: string;
}

export const OPENING = `Synod coordinates services, stores data and runs jobs on many machines.
It goes on when some of them fail. This demo starts 13 processes on this
machine, kills 5 of them while they work, and checks every result. It takes
about two minutes. Ctrl-C stops the demo and removes everything.`;

export const START: Chapter = {
  name: 'Starting a cluster: 3 consensus, 3 storage, 2 coordinators, 2 masters, 3 workers',
  introduction: `
Consensus members agree on who does what. Storage nodes keep the data,
coordinators run transactions, and a master hands out jobs to workers.`,
};

export const COORDINATION: Chapter = {
  name: 'Coordination, through the etcd API',
  introduction: `
The consensus members also hold small data that many services share. Every
member returns the latest value. A watch reports each change, a lease deletes
the keys of a lost client, and a lock has one holder.`,
};

export const USERS: Chapter = {
  name: 'Users and their rights',
  introduction: `
Every connection uses TLS, and every node checks who calls. A role grants keys
by prefix. The transfers below run as a user who may touch only the accounts.`,
};

export const LOAD: Chapter = {
  name: 'Loading text into the sharded store',
  introduction: `
Each text file becomes a value. The store spreads the values over its shards
and keeps three copies of each.`,
};

export const TRANSFERS: Chapter = {
  name: 'Transfers across shards while nodes die',
  introduction: `
Sixteen clients move money between accounts. Each transfer changes two shards,
or none. Meanwhile, SIGKILL ends the consensus leader, and later a storage
node. No money may be lost.`,
};

export const GROWTH: Chapter = {
  name: 'A storage node joins, and a lost disk heals',
  introduction: `
A fourth storage node starts, and a quarter of the replicas move to it. Then
another node loses all its data. The cluster rebuilds the lost copies without
any command. A client writes all the time.`,
};

export const MAP_REDUCE: Chapter = {
  name: 'MapReduce over files and the store, while a worker and the leading master die',
  introduction: `
Four jobs count words and build an index. A worker dies with finished work
that others still need. The leading master dies half-way through the next job.
The results must equal those of a simple program without any cluster.`,
};

export const STOPPING = '\nStopping. The processes and files of the demo are removed.';

export const NEXT = 'Next, start a cluster of your own. It prints commands to try:';
export const NEXT_COMMAND = 'npx synod up';
