import { setTimeout as pause } from 'node:timers/promises';
import { serviceDefinition } from '@synod/messages';
import { eventually, succeeds } from '@synod/harness';
import { GrpcChannels } from '@synod/rpc';
import { revertFolder } from '../src/older-formats';
import { Keeper, keptFolders, SMALL_LOG, unpack, type KeptFolders } from './kept-folders';
import { unpackRelease } from './kept-release';
import { TestCluster, type TestMember } from './test-cluster';

const earlier = unpackRelease('release-1');
/** Path of an older release's executable, for the upgrade and downgrade tests. */
const OTHER = process.env['SYNOD_OTHER_RELEASE'] ?? earlier.program;

const KV = serviceDefinition('etcdserverpb.KV');
const KEPT = keptFolders().filter(({ name }) => name === 'format-1-trio');
const bytes = (text: string): Buffer => Buffer.from(text);

const channels = new GrpcChannels();
let cluster: TestCluster;
let writer: Writer | undefined;

afterEach(async () => {
  await writer?.stop();
  await cluster.destroy();
});
afterAll(() => {
  channels.close();
  earlier.remove();
});

/** Pause between background writes, to leave CPU time for the members. */
const PAUSE_MS = 5;
/** Delay before retrying an unanswered call. */
const RETRY_MS = 50;

/** Writes one key after another, and repeats each put until the cluster acknowledges it. */
class Writer {
  private acknowledged_ = 0;
  private writing = true;
  private readonly done: Promise<void>;

  constructor(private readonly members: readonly TestMember[]) {
    this.done = this.write();
  }

  get acknowledged(): number {
    return this.acknowledged_;
  }

  /** Waits until `count` more puts are acknowledged. */
  async more(count: number): Promise<void> {
    const wanted = this.acknowledged_ + count;
    await eventually(`${count} more puts to be acknowledged`, () => this.acknowledged_ >= wanted);
  }

  async stop(): Promise<number> {
    this.writing = false;
    await this.done;
    return this.acknowledged_;
  }

  private async write(): Promise<void> {
    // Send all writes to one member while it answers. If it stops answering, try the next member.
    for (let at = 0; this.writing;) {
      const member = this.members[at % this.members.length]!;
      const request = { key: bytes(`written/${this.acknowledged_}`), value: bytes('x') };
      const acknowledged = await succeeds(channels.callUnary(member.address, KV.Put, request, { deadlineMs: 3_000 }));
      if (acknowledged) this.acknowledged_++;
      else at++;
      await pause(acknowledged ? PAUSE_MS : RETRY_MS);
    }
  }
}

/** Performs a rolling restart of members with a different executable. */
async function roll(writer: Writer, program: string, members = cluster.members): Promise<void> {
  for (const member of members) {
    await member.kill('SIGTERM');
    if (program === OTHER) expect(await revertFolder(member.folder)).toBe(true);
    member.program = program;
    member.start(SMALL_LOG);
    const leftOut = cluster.members.map((each) => each.logged('not talking to a member'));
    await Promise.any([member.ready(), ...leftOut]);
    await writer.more(20);
  }
}

/** Checks that every member still has the data from before the upgrade and all acknowledged writes. */
async function expectAll(kept: KeptFolders, written: number): Promise<void> {
  for (const member of cluster.members) {
    const range = { key: bytes('written/'), rangeEnd: bytes('written0') };
    const { count, kvs } = await channels.callUnary(member.address, KV.Range, range, { deadlineMs: 20_000 });
    expect(Number(count)).toBeGreaterThanOrEqual(written);
    const found = new Set(kvs.map(({ key }) => key.toString()));
    for (let index = 0; index < written; index++) expect(found).toContain(`written/${index}`);
    const contents = await new Keeper(channels, member).contents(kept.contents.revision);
    const { keys, earlier, leases, users } = kept.contents;
    expect(contents).toMatchObject({ keys, earlier, leases, users });
  }
}

/** Counts Synod's internal keys that are still in the client key space. Clients can see these keys until the upgrade completes. */
async function foreignKeys({ address }: TestMember): Promise<number> {
  const range = { key: bytes('\0'), rangeEnd: bytes('a'), countOnly: true };
  return Number((await channels.callUnary(address, KV.Range, range, { deadlineMs: 20_000 })).count);
}

it.each(KEPT)(
  'members with the folders $name can be upgraded one by one under load, and downgraded before the last upgrade, without losing data',
  async (kept) => {
    cluster = await TestCluster.plan(kept.members);
    unpack(kept, cluster);
    const own = cluster.members[0]!.program;
    for (const member of cluster.members) member.program = OTHER;
    const [first, second, third] = cluster.members as [TestMember, TestMember, TestMember];
    // The third member missed entries that the others have truncated from their logs. So it needs a snapshot, while writes continue.
    for (const member of [first, second]) member.start(SMALL_LOG);
    await Promise.all([first, second].map((member) => member.ready()));
    writer = new Writer(cluster.members);
    await writer.more(20);
    third.start(SMALL_LOG);
    await third.logged('installed a snapshot');
    await third.ready();

    await roll(writer, own, [first]);
    await roll(writer, OTHER, [first]);
    await expectAll(kept, writer.acknowledged);
    expect(await foreignKeys(first)).toBeGreaterThan(0);

    await roll(writer, own);
    await cluster.ready();
    await eventually(
      'the keys of the cluster to leave the key space of clients',
      async () => !(await foreignKeys(first)),
    );
    await writer.more(20);

    // From now on, the older release rejects the data of a member, and leaves them intact.
    await third.kill('SIGTERM');
    await revertFolder(third.folder);
    third.program = OTHER;
    third.start(SMALL_LOG);
    expect(await third.ended()).toBe(1);
    expect(third.log).toContain('unknown');
    third.program = own;
    third.start(SMALL_LOG);
    await third.ready();

    const written = await writer.stop();
    expect(written).toBeGreaterThanOrEqual(140);
    await expectAll(kept, written);
  },
  600_000,
);
