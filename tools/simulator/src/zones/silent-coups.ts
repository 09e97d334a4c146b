import type { Group } from '@synod/groups';
import { collectionPrefix } from '@synod/messages';
import { successor } from '@synod/runtime';
import type { Collection } from '@synod/sdk';
import type { Direction } from '@synod/simulation';
import type { StoreClient } from '@synod/store-client';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';
import { type ClientHost, counted, pause, sleep, type Workload, type WorkloadContext } from '../workload/workload';

const LOOK_US = 1_000;
const SECOND_US = 1_000_000;
const [READER, WRITER] = ['client-5', 'client-6'];

/** Replica of the group whose leader is to be replaced. */
interface Member {
  readonly name: string;
  readonly group: Pick<Group<unknown>, 'status' | 'transferLeadership'> | undefined;
}

/** Group, and the calls that show whether its leader is current. */
interface Subject {
  readonly rareState: string;
  readonly members: readonly Member[];
  /** Returns the timestamp or number of a new write. @param leader probable leader */
  write(store: StoreClient, leader: Member | undefined): Promise<bigint>;
  /** Starts reads of all kinds. Each reports whether it has seen the write. */
  read(store: StoreClient, ts: bigint): Promise<boolean>[];
}

/**
 * Replaces the oracle, or the leader of a shard, without its knowledge: it hears nothing from its peers once it has asked one of them to take
 * over. For a second or two, it answers beside its successor, while the batches of other clients are in flight at its node.
 *
 * A busy client would notice at once. So an idle one writes at the successor, and another then reads at the old leader. In half of the
 * cases, its attesters are late.
 */
export class SilentCoups implements Workload {
  readonly name = 'silent coups';
  readonly clients = 1;
  private lastId = 0n;

  constructor(
    private readonly context: WorkloadContext,
    private readonly cluster: SimulatedCluster,
  ) {}

  step(host: ClientHost): Promise<void> {
    return counted(this.context, this.coup(host));
  }

  check(): [] {
    return [];
  }

  private async coup(host: ClientHost): Promise<void> {
    const { clients, world } = this.cluster;
    const [reader, writer] = clients.slice(-2).map((node) => node.host?.client.store) as [StoreClient, StoreClient];
    await pause(host, SECOND_US);
    await writer.router.ready({});
    const subject = await this.drawSubject(host, writer);
    await checkReads(subject, reader, await subject.write(writer, undefined));
    const leader = subject.members.find((member) => roleOf(member) === 'leader');
    const others = subject.members.filter((member) => member !== leader);
    const heir = others[host.random.below(others.length)];
    if (leader === undefined || heir === undefined) return;
    void leader.group?.transferLeadership(heir.name);
    await this.until(host, () => roleOf(heir) !== 'follower');

    const peers = others.map(({ name }) => name);
    const cut = between(leader.name, [...peers, WRITER]);
    const late = host.random.below(2) === 0 ? between(READER, peers) : [];
    world.network.cut(cut);
    world.network.clog(late);
    const healed = sleep(host, 2 * SECOND_US).then(() => {
      world.network.unclog(late);
      world.network.uncut(cut);
    });
    try {
      await this.until(host, () => roleOf(heir) === 'leader');
      const ts = await subject.write(writer, heir);
      if (roleOf(leader) === 'leader' && roleOf(heir) === 'leader') world.probes.sometimes(subject.rareState);
      await checkReads(subject, reader, ts);
    } finally {
      await healed;
    }
  }

  /** Waits for a condition, for a second at most. Other faults can prevent it. */
  private async until(host: ClientHost, condition: () => boolean): Promise<void> {
    const { world } = this.cluster;
    // A late timer can take many times `LOOK_US`, so the number of looks does not tell the time.
    const endUs = world.now + SECOND_US;
    while (world.now < endUs && !condition()) await sleep(host, LOOK_US);
  }

  private async drawSubject({ random }: ClientHost, writer: StoreClient): Promise<Subject> {
    const kind = random.below(5);
    if (kind === 4) return this.collection(writer);
    return kind < 2 ? this.oracle() : this.shard(writer, Buffer.from(`coup/${random.below(16)}`));
  }

  private async collection(writer: StoreClient): Promise<Subject> {
    const open = (at: number): Promise<Collection> =>
      (this.cluster.clients.at(at)?.host as ClientHost).client.collection('coups', { key: ['id'] });
    const [written, read] = [await open(-1), await open(-2)];
    const prefix = collectionPrefix(written.name);
    return {
      ...this.shard(writer, prefix),
      write: async ({ routing }, leader) => {
        if (leader !== undefined)
          routing.shard(routing.shardOf(prefix)).leader = routing.find('storage-shard', leader.name)?.address;
        await written.insert({ id: ++this.lastId });
        return this.lastId;
      },
      read: (_, id) => [
        read
          .find({ id })
          .count()
          .then((count) => count === 1),
      ],
    };
  }

  private oracle(): Subject {
    return {
      rareState: 'two-oracles',
      members: this.cluster.consensus.map(({ name, host }) => ({ name, group: host?.host.group })),
      write: ({ timestamps }) => timestamps.next(),
      read: ({ timestamps }, ts) => [timestamps.next().then((later) => later > ts)],
    };
  }

  private shard({ routing }: StoreClient, key: Buffer): Subject {
    const shard = routing.shardOf(key);
    const otherShards = [(shard + 1) % this.cluster.shape.shards];
    return {
      rareState: 'two-shard-leaders',
      members: this.cluster.storage.map(({ name, host }) => ({ name, group: host?.groups.get(shard) })),
      write: async ({ direct }, leader) => {
        // A new client might try this node first. The search would take as long as the old leader lasts.
        if (leader !== undefined) routing.shard(shard).leader = routing.find('storage-shard', leader.name)?.address;
        return (await direct.mutate({ kind: 'put', key, value: key })).ts;
      },
      read: ({ direct, reader, router }, ts) => [
        direct.get(key).then(({ version }) => version >= ts),
        reader.scan({ start: key, end: successor(key) }, 1, ts, {}).then(({ rows }) => rows[0]?.version === ts),
        router
          .send({
            kind: 'changes',
            shard,
            otherShards,
            keys: { key, isPrefix: false },
            afterTs: ts - 1n,
            throughTs: ts,
            keysOnly: true,
          })
          .then((answer) => answer.kind === 'changes' && (answer.completeTs < ts || answer.changes.length === 1)),
      ],
    };
  }
}

async function checkReads(subject: Subject, reader: StoreClient, ts: bigint): Promise<void> {
  const stale = (await Promise.all(subject.read(reader, ts))).indexOf(false);
  if (stale >= 0)
    throw new Broken('history', 'reads-are-fresh', `read ${stale} has missed ${ts} (${subject.rareState})`);
}

function roleOf({ group }: Member): string | undefined {
  return group?.status().role;
}

function between(machine: string, others: readonly string[]): Direction[] {
  return others.flatMap((other) => [
    { from: machine, to: other },
    { from: other, to: machine },
  ]);
}
