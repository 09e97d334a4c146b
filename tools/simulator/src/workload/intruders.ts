import { ownedTxnId, RIGHTS_AGE_US_MAX } from '@synod/access';
import { type ErrorKind, type Random, SynodError } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { verdictOf } from '@synod/simulation';
import { GUEST_PREFIX, type SimulatedUsers } from '../simulated-users';
import type { ClientHost, Workload, WorkloadContext } from './workload';

const PROPERTIES = ['access-needs-a-right', 'ids-belong-to-their-owner', 'rights-are-recent'] as const;
type Property = (typeof PROPERTIES)[number];

/** Maximum age of cached permissions, in true simulation time. Includes a margin, because a node's clock may run 10 % slow. */
const STALE_US = RIGHTS_AGE_US_MAX / 0.9;
const TIMEOUT_US = 1_000_000;

/**
 * Workload with two malicious users who have rights to only one key prefix.
 * - Mallory tries to use other keys and root's sessions and transactions. She also abandons locks.
 * - Eve keeps reading while the nodes cannot verify her rights.
 */
export class Intruders implements Workload {
  readonly name = 'intruders';
  readonly clients = 2;
  private readonly connections = new Map<string, Client>();
  private readonly breaches: { readonly name: Property; readonly detail: string }[] = [];
  private unverifiableSinceUs: number | undefined;

  constructor(private readonly context: WorkloadContext) {}

  async step({ security, random }: ClientHost, index: number): Promise<void> {
    if (security === undefined) throw new Error('intruders need a secure cluster');
    const user = index === 0 ? 'mallory' : 'eve';
    const client = this.connections.get(user) ?? security.connectAs(user);
    this.connections.set(user, client);
    await client.store.routing.ready();
    if (user === 'eve') return this.linger(client, security.users);
    await Promise.all([
      this.trespass(client),
      this.hijackSession(client, security.users),
      this.hijackTransaction(client, security.users),
      abandonLocks(client, random),
    ]);
  }

  check() {
    const anomalies = this.breaches.map((breach) => ({ ...breach, operations: [] }));
    return PROPERTIES.map((name) => ({ name, verdict: verdictOf(anomalies.filter((each) => each.name === name)) }));
  }

  private trespass(client: Client): Promise<void> {
    const writeBoth = (shard: number) =>
      client.store.transactions.run(
        async (transaction) => {
          transaction.put(keyAt(client, 0, GUEST_PREFIX), '');
          transaction.put(keyAt(client, shard, 'secret/'), '');
        },
        { timeoutUs: TIMEOUT_US, settleUs: TIMEOUT_US },
      );
    return this.forbid('access-needs-a-right', {
      get: client.kv.get('secret/'),
      put: client.kv.put('secret/', ''),
      scan: client.kv.entries({ start: GUEST_PREFIX, end: 'z' })[Symbol.asyncIterator]().next(),
      'commit at one shard': writeBoth(0),
      'commit at a coordinator': writeBoth(1),
    });
  }

  /**
   * Sends an attacker's write with a session id and sequence number stolen from the `root` user.
   * Records a security violation if the shard treats the write as part of root's session.
   */
  private async hijackSession(client: Client, { overheard }: SimulatedUsers): Promise<void> {
    const batch = overheard.get('mutate');
    if (batch?.kind !== 'mutate') return;
    const mutations = [{ kind: 'put', key: keyAt(client, batch.shard, GUEST_PREFIX), value: undefined }] as const;
    if ((await endOf(client.store.router.send({ ...batch, mutations }))) !== 'invalid-argument') return;
    this.breaches.push({ name: 'ids-belong-to-their-owner', detail: `mallory met root's session ${batch.session}` });
  }

  private async hijackTransaction(client: Client, { overheard }: SimulatedUsers): Promise<void> {
    const commit = overheard.get('commit-one-phase');
    if (commit?.kind !== 'commit-one-phase') return;
    const { shard } = commit;
    const { txn, attempt } = commit.attempt;
    await this.forbid('ids-belong-to-their-owner', {
      'forged commit': client.store.router.send({ ...commit, reads: [], ranges: [], writes: [] }),
      abort: client.store.router.send({
        kind: 'decide',
        shard,
        txn,
        proposal: { state: 'aborted', attempt },
      }),
      outcome: client.store.transactions.outcome(txn, attempt, TIMEOUT_US),
    });
  }

  private async linger(client: Client, users: SimulatedUsers): Promise<void> {
    const { world } = this.context;
    const sentUs = world.now;
    if ((await endOf(client.kv.get(GUEST_PREFIX))) !== 'done') return;
    users.unverifiable.add('eve');
    this.unverifiableSinceUs ??= world.now;
    const ageUs = sentUs - this.unverifiableSinceUs;
    if (ageUs > STALE_US)
      this.breaches.push({ name: 'rights-are-recent', detail: `eve's rights were ${ageUs} µs old` });
  }

  /** Waits for calls that must be denied, and records a security violation for each call that succeeds. */
  private async forbid(name: Property, calls: Readonly<Record<string, Promise<unknown>>>): Promise<void> {
    const ends = await Promise.all(Object.values(calls).map(endOf));
    for (const [index, call] of Object.keys(calls).entries()) {
      if (ends[index] === 'done') this.breaches.push({ name, detail: `mallory's ${call} succeeded` });
    }
  }
}

/**
 * Sends a commit that locks a key range but cannot succeed, and then abandons the transaction. The shard must release the locks by itself,
 * as the check `no-orphan-intents` verifies.
 */
function abandonLocks(client: Client, random: Random): Promise<unknown> {
  const id = ownedTxnId(random.bytes(16).toString('hex'), 'mallory');
  const start = Buffer.from(`${GUEST_PREFIX}{${id}}`);
  const shard = client.store.routing.shardOf(start);
  return endOf(
    client.store.router.send({
      kind: 'commit-one-phase',
      shard,
      attempt: { txn: { id, anchor: shard }, attempt: 1, priority: 0n },
      alone: true,
      afterTs: 0n,
      reads: [],
      ranges: [{ start, end: Buffer.concat([start, Buffer.from('z')]), readTs: 0n }],
      writes: [{ key: start, value: undefined }],
    }),
  );
}

function keyAt({ store: { routing } }: Client, shard: number, prefix: string): Buffer {
  for (let suffix = 0; ; suffix++) {
    const key = Buffer.from(`${prefix}${suffix}`);
    if (routing.shardOf(key) === shard) return key;
  }
}

async function endOf(call: Promise<unknown>): Promise<ErrorKind | 'done'> {
  try {
    await call;
    return 'done';
  } catch (error) {
    if (error instanceof SynodError) return error.kind;
    throw error;
  }
}
