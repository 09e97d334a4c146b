import { setTimeout as pause } from 'node:timers/promises';
import type { EtcdCredentials } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { OutcomeUnknownError } from '@synod/store-client';
import { consensusLeader } from './consensus-leader';
import type { DemoCluster } from './demo-cluster';
import { Latencies, speed } from './latencies';
import type { Report } from './report';
import type { Progress } from './screen';

export const ACCOUNT_PREFIX = 'account/';
const TRANSFERS = 4_000;
const CLIENTS = 16;
const ACCOUNTS = 200;
const OPENING_BALANCE = 1_000;
/** Fraction of the bank transfers that must be complete before the demo kills the consensus leader. */
const LEADER_DIES = 0.25;
const LEADER_RETURNS = 0.35;
const STORAGE_DIES = 0.5;
const STORAGE_RETURNS = 0.7;
const STORAGE_VICTIM = 'storage-shard-2';
const SETTLE_MS = 60_000;

/** State shared by all clients: the number of finished transfers, and the expected balances. */
interface Ledger {
  acknowledged: number;
  inflight: number;
  /** Number of transfers whose answer was lost. */
  unknown: number;
  unknownCommitted: number;
  attempts: number;
  readonly balances: Map<string, number>;
}

/** Runs concurrent cross-shard bank transfers while killing the consensus leader and a storage node. */
export async function showTransfers(
  report: Report,
  cluster: DemoCluster,
  credentials?: EtcdCredentials,
): Promise<Record<string, number | string>> {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.connect(credentials)));
  const first = clients[0] as Client;
  const accounts = await spreadAccounts(first);
  const ledger: Ledger = {
    acknowledged: 0,
    inflight: 0,
    unknown: 0,
    unknownCommitted: 0,
    attempts: 0,
    balances: new Map(accounts.map(({ name }) => [name, OPENING_BALANCE])),
  };
  await inBatches(accounts, 32, ({ name }) => first.kv.put(name, String(OPENING_BALANCE)));
  const shards = new Set(accounts.map(({ shard }) => shard));

  const latencies = new Latencies();
  const startedAt = performance.now();
  const working = Promise.all(clients.map((client, index) => work(client, index, accounts, ledger, latencies))).then(
    () => latencies.figures(startedAt),
  );
  const [figures, kills] = await report.during(
    Promise.all([working, trouble(report, cluster, ledger, latencies, working)]),
    () => progressOf(cluster, ledger, latencies),
  );
  await cluster.supervisor.ready(60_000);

  const { shardCount } = await first.store.routing.ready();
  report.check(
    'transfers: accounts are spread over all shards',
    shards.size === shardCount,
    `${accounts.length} accounts on ${shards.size} of ${shardCount} shards`,
  );
  report.check('transfers: consensus leader killed and replaced', kills.leader.ok, kills.leader.detail);
  report.check('transfers: storage node killed and back', kills.storage.ok, kills.storage.detail);
  report.check(
    'transfers: every unknown answer was resolved',
    ledger.acknowledged >= TRANSFERS && ledger.inflight === 0,
    `${ledger.acknowledged} acknowledged; ${ledger.unknown} answers lost, of which ${ledger.unknownCommitted} had committed`,
  );
  await compare(report, first, ledger);
  report.say(`${figures.operations} transfers: ${speed(figures)}.`);
  await Promise.all(clients.map((client) => client.close()));
  return {
    ...figures,
    attempts: ledger.attempts,
    unknownResolved: ledger.unknown,
  };
}

/** Returns the progress of the bank transfers. Includes the last second's throughput and latency, and lists the processes that are down. */
function progressOf(cluster: DemoCluster, { acknowledged }: Ledger, latencies: Latencies): Progress {
  const { operationsPerSecond, p50Ms } = latencies.figures(performance.now() - 1000);
  const latency = operationsPerSecond === 0 ? 'no answer' : `latency ${Math.round(p50Ms)} ms`;
  const dead = cluster.dead().map((id) => `, ${id} is dead`);
  return {
    done: acknowledged,
    total: TRANSFERS,
    text: `${operationsPerSecond} transfers/s, ${latency}${dead.join('')}`,
  };
}

interface Account {
  readonly name: string;
  readonly shard: number;
}

/** Chooses account names that are spread evenly over all shards. */
async function spreadAccounts(client: Client): Promise<Account[]> {
  const { shardCount } = await client.store.routing.ready();
  const most = Math.ceil(ACCOUNTS / shardCount);
  const perShard = new Map<number, number>();
  const accounts: Account[] = [];
  for (let number = 1; accounts.length < ACCOUNTS; number++) {
    const name = `${ACCOUNT_PREFIX}${number}`;
    const shard = client.store.routing.shardOf(Buffer.from(name));
    const have = perShard.get(shard) ?? 0;
    // Every shard gets one account before any shard gets a second one.
    const round = Math.floor(accounts.length / shardCount);
    if (have > round || have >= most) continue;
    perShard.set(shard, have + 1);
    accounts.push({ name, shard });
  }
  return accounts;
}

async function work(
  client: Client,
  seed: number,
  accounts: readonly Account[],
  ledger: Ledger,
  latencies: Latencies,
): Promise<void> {
  const random = generator(seed + 1);
  while (ledger.acknowledged + ledger.inflight < TRANSFERS) {
    const from = accounts[random(accounts.length)] as Account;
    const to = accounts[random(accounts.length)] as Account;
    if (from.shard === to.shard) continue;
    ledger.inflight++;
    try {
      const amount = 1 + random(20);
      if (await latencies.time(() => transfer(client, from.name, to.name, amount, ledger))) {
        ledger.balances.set(from.name, (ledger.balances.get(from.name) ?? 0) - amount);
        ledger.balances.set(to.name, (ledger.balances.get(to.name) ?? 0) + amount);
        ledger.acknowledged++;
      }
    } finally {
      ledger.inflight--;
    }
  }
}

/**
 * Transfers money between two accounts in one transaction.
 * @returns whether the transfer took effect
 */
async function transfer(client: Client, from: string, to: string, amount: number, ledger: Ledger): Promise<boolean> {
  try {
    // The report shows attempts and lost answers, which `client.transaction` hides.
    const { attempts, settled } = await client.store.transactions.run(async (transaction) => {
      const [have, had] = await transaction.getMany([from, to]);
      transaction.put(from, String(Number(have?.toString()) - amount));
      transaction.put(to, String(Number(had?.toString()) + amount));
    });
    ledger.attempts += attempts;
    ledger.unknown += settled;
    if (settled > 0) ledger.unknownCommitted++;
    return true;
  } catch (error) {
    if (error instanceof OutcomeUnknownError) return resolve(client, error, ledger);
    // These errors mean that nothing was written. Another transfer takes the place of this one.
    if (error instanceof SynodError && ['conflict', 'unavailable', 'overloaded'].includes(error.kind)) return false;
    throw error;
  }
}

/**
 * Looks up the outcome of an in-doubt transaction, retrying on errors.
 * @returns whether it committed
 */
async function resolve(client: Client, lost: OutcomeUnknownError, ledger: Ledger): Promise<boolean> {
  ledger.unknown++;
  const deadline = performance.now() + SETTLE_MS;
  for (;;) {
    try {
      const { outcome } = await client.store.transactions.outcome(lost.txn, lost.attempt);
      const committed = outcome.state === 'committed';
      if (committed) ledger.unknownCommitted++;
      return committed;
    } catch (error) {
      if (!(error instanceof SynodError) || performance.now() > deadline) throw error;
    }
  }
}

interface Verdict {
  readonly ok: boolean;
  readonly detail: string;
}

/** Kills the consensus leader while the bank transfers run, and restarts it later. Then does the same with a storage node. */
async function trouble(
  report: Report,
  cluster: DemoCluster,
  ledger: Ledger,
  latencies: Latencies,
  working: Promise<unknown>,
): Promise<{ leader: Verdict; storage: Verdict }> {
  let over = false;
  const finish = (): void => void (over = true);
  working.then(finish, finish);
  const reached = async (share: number): Promise<void> => {
    while (ledger.acknowledged < TRANSFERS * share && !over) await pause(5);
  };

  await reached(LEADER_DIES);
  const channels = cluster.channels();
  const old = await consensusLeader(cluster, channels);
  const leaderDiedAt = { ...ledger, time: performance.now() };
  const killing = cluster.supervisor.kill(old);
  report.killed(old, `(the consensus leader) after ${leaderDiedAt.acknowledged} transfers`);
  const successor = await consensusLeader(cluster, channels, old);
  report.consequence(old, `${successor} elected after ${Math.round(performance.now() - leaderDiedAt.time)} ms`);
  channels.close();
  await killing;
  await reached(LEADER_RETURNS);
  report.consequence(old, `slowest transfer ${latencies.longest(leaderDiedAt.time)} ms`);
  await cluster.supervisor.start([old]);
  const afterLeader = ledger.acknowledged;

  await reached(STORAGE_DIES);
  const storageDiedAt = { ...ledger, time: performance.now() };
  await cluster.supervisor.kill(STORAGE_VICTIM);
  report.killed(STORAGE_VICTIM, `after ${storageDiedAt.acknowledged} transfers`);
  await reached(STORAGE_RETURNS);
  report.consequence(STORAGE_VICTIM, `slowest transfer ${latencies.longest(storageDiedAt.time)} ms`);
  await cluster.supervisor.start([STORAGE_VICTIM]);
  const afterStorage = ledger.acknowledged;
  await working;
  return {
    leader: {
      ok: leaderDiedAt.inflight > 0 && afterLeader > leaderDiedAt.acknowledged,
      detail: `${old} killed at ${leaderDiedAt.acknowledged} acknowledged, ${leaderDiedAt.inflight} in flight; ${successor} leads; ${ledger.acknowledged - leaderDiedAt.acknowledged} acknowledged after`,
    },
    storage: {
      ok: storageDiedAt.inflight > 0 && afterStorage > storageDiedAt.acknowledged,
      detail: `${STORAGE_VICTIM} killed at ${storageDiedAt.acknowledged} acknowledged, ${storageDiedAt.inflight} in flight; ${ledger.acknowledged - storageDiedAt.acknowledged} acknowledged after`,
    },
  };
}

/** Reads all accounts from one snapshot and compares them with the expected balances. */
async function compare(report: Report, client: Client, ledger: Ledger): Promise<void> {
  const names = [...ledger.balances.keys()];
  const values = await client.snapshot((snapshot) => Promise.all(names.map((name) => snapshot.get(name))));
  const wrong = names.filter((name, index) => values[index] !== String(ledger.balances.get(name)));
  const total = values.reduce((sum, value) => sum + Number(value), 0);
  report.check(
    'transfers: every account equals the clients’ ledger',
    wrong.length === 0,
    wrong.length === 0
      ? `${names.length} accounts compared`
      : `${wrong.length} differ, such as ${wrong.slice(0, 3).join(', ')}`,
  );
  report.check(
    'transfers: no money was made or lost',
    total === ACCOUNTS * OPENING_BALANCE,
    `${total} of ${ACCOUNTS * OPENING_BALANCE}`,
  );
}

async function inBatches<T>(items: readonly T[], size: number, run: (item: T) => Promise<void>): Promise<void> {
  for (let start = 0; start < items.length; start += size) {
    await Promise.all(items.slice(start, start + size).map(run));
  }
}

/** Returns a random number generator (Marsaglia, "Xorshift RNGs", 2003). Equal seeds give equal numbers. */
function generator(seed: number): (bound: number) => number {
  let state = seed * 2_654_435_761;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % bound;
  };
}
