import { withChanged } from '@synod/membership';
import { isJoint } from '@synod/paxos';
import { slotPrefix } from '@synod/groups';
import { SynodError } from '@synod/runtime';
import { recoverDisk } from '../disk/disk-recovery';
import { prefixOf } from '../../state/shard-groups';
import { MoveBench, VALUE_BYTES } from '../../testing/move-bench';
import { prepareOf, commitOf, handleOf, readOf, scanOf } from '../../testing/requests';

const ARCHIVES = Buffer.of(0, 1);

/** Starts a cluster in which the log of shard 0 is already truncated, so a new replica needs a snapshot. */
async function filled(seed: number, values = 6): Promise<MoveBench> {
  const bench = await MoveBench.start(seed);
  await bench.write(values);
  await bench.pass(2);
  return bench;
}

/** Starts to replace the lost voter s3 by s4, under the leader s1. Returns when s1 has proposed the change that takes the vote from s3. */
async function repairing(seed: number): Promise<MoveBench> {
  const bench = await filled(seed);
  await bench.elect('s1');
  bench.lose('s3');
  const change = jest.spyOn(bench.node('s1').host!.groups.get(0)!, 'change');
  bench.order('s3', 's4');
  await bench.until(() => change.mock.calls.length === 2);
  return bench;
}

// Invariant `tolerance-never-drops`.
describe('a repair', () => {
  /** Waits until a node knows a version of the shard's members. Version 2 is the joint configuration, and version 3 ends it. */
  const reach = (bench: MoveBench, name: string, version: number): Promise<void> =>
    bench.until(() => bench.node(name).host!.groups.get(0)!.configuration.version >= version);

  it.each(['s1', 's2'].flatMap((second) => [1, 2, 3].map((version) => [second, version] as const)))(
    'survives the loss of %s at version %i of the members, if the first lost voter returns',
    async (second, version) => {
      const bench = await repairing(40);
      await reach(bench, 's1', version);
      await bench.pass(0.0005);
      bench.lose(second);
      bench.aim({});
      bench.node('s3').start();
      await bench.until(() => bench.nodes.some(({ name, host }) => name !== second && host?.replicas.leads(0)));
      await bench.pass(5);
      await bench.write(1);
      await bench.expectReadable();
    },
  );

  // Invariant `reported-is-established`.
  it('is reported only when the shard would survive the loss of its leader and a power cut', async () => {
    const bench = await repairing(41);
    for (const name of ['s2', 's4']) bench.stalled.add(name);
    await reach(bench, 's4', 3);
    await bench.pass(2);
    expect(bench.voters).toEqual(['s1', 's2', 's3']);
    bench.stalled.clear();
    await bench.until(() => bench.voters.includes('s4'));
    bench.lose('s1');
    for (const node of ['s2', 's4'].map((name) => bench.node(name))) {
      // A crash returns the store to a random recent state. Choose the oldest.
      jest.spyOn(node.store['fate'], 'pick').mockImplementationOnce(([flushed]) => flushed);
      node.kill('power');
      node.start();
    }
    await bench.until(() => bench.report.leader !== 's1');
    await bench.expectReadable();
  });
});

describe('a moving shard', () => {
  it('never has fewer than three voters', async () => {
    const bench = await filled(1);
    const seen = new Set<string>();
    const move = bench.order('s2', 's4');
    await bench.until(() => {
      seen.add(
        bench.report.members
          .map(({ nodeId, learner }) => (learner ? `${nodeId}?` : nodeId))
          .sort()
          .join(' '),
      );
      return bench.isDone(move);
    });
    expect([...seen]).toEqual(['s1 s2 s3', 's1 s2 s3 s4?', 's1 s2? s3 s4', 's1 s3 s4']);
    await bench.expectOn('s1', 's3', 's4');
  });

  it('takes a prepared transaction along, and clients follow after all first members have left', async () => {
    const bench = await filled(2);
    bench.addNode('s6').start();
    const key = bench.keyOf(0);
    await bench.ask(prepareOf(0, { txn: 't', anchor: 1, writes: { [key]: 'kept' } }));
    await bench.ask(commitOf(handleOf('t', 1)));
    for (const n of [1, 2, 3]) await bench.move(`s${n}`, `s${n + 3}`);
    await bench.expectOn('s4', 's5', 's6');
    expect(bench.routing.shard(0).candidates().toSorted()).toEqual(['s4:2500', 's5:2500', 's6:2500']);
    expect(await bench.ask(readOf(0, [key], await bench.now()))).toMatchObject({
      values: [{ value: Buffer.from('kept') }],
    });
  });

  it('can return to a node, whose log is still truncated and read after a restart', async () => {
    const bench = await filled(3);
    for (const [from, to] of [
      ['s1', 's4'],
      ['s4', 's1'],
    ] as const) {
      await bench.move(from, to);
      await bench.write(2);
      await bench.write(24, 1);
      await bench.pass(3);
      expect((await bench.settle(bench.ports.get('s1')!.disk.list('wal'))).length).toBeLessThanOrEqual(4);
      for (const node of bench.nodes) node.kill('process');
      for (const node of bench.nodes) node.start();
      await bench.ready();
    }
    await bench.expectOn('s1', 's2', 's3');
    expect(bench.node('s1').host?.groups.get(0)?.status().replicaId).toBe(5);
  });

  it('starts afresh on a node that was down while it lost and regained the shard', async () => {
    const bench = await filled(4);
    bench.node('s1').kill('process');
    await bench.move('s1', 's4');
    const back = bench.order('s4', 's1');
    await bench.pass(2);
    expect(bench.voters).toEqual(['s2', 's3', 's4']);
    bench.node('s1').start();
    await bench.until(() => bench.isDone(back));
    await bench.expectOn('s1', 's2', 's3');
  });

  it('replaces the replica of a lost disk on the same node', async () => {
    const bench = await filled(5);
    bench.lose('s1');
    bench.node('s1').replaceDisk();
    bench.joined.delete('s1');
    bench.incarnations.set('s1', 'blank');
    bench.node('s1').start();
    await bench.move('s1', 's1');
    await bench.expectOn('s1', 's2', 's3');
  });

  it.each(['s1', 's2'])(
    'survives the loss of s1, and of the replacement for %s just after its promotion',
    async (from) => {
      const bench = await filled(16);
      bench.lose('s1');
      bench.order(from, 's4');
      await bench.until(() => bench.voters.includes('s4'));
      bench.lose('s4');
      expect(bench.voters).toEqual(['s2', 's3', 's4']);
      await bench.move('s4', 's5');
      await bench.write(1);
    },
  );

  it('leaves all nodes ready', async () => {
    const bench = await filled(17);
    const obstacles = new Set<string | undefined>();
    const move = bench.order(bench.report.leader, 's4');
    await bench.until(() => {
      for (const { host } of bench.nodes) obstacles.add(host?.obstacle);
      return bench.isDone(move);
    });
    expect([...obstacles]).toEqual([undefined]);
  });

  it.each([1, 2, 3, 4])(
    'arrives with its only replica, although all nodes lose power just after change %i',
    async (change) => {
      const bench = await filled(10 + change);
      for (const name of ['s2', 's3']) await bench.move(name);
      const move = bench.order('s1', 's4');
      const versions = () => bench.nodes.map(({ host }) => host?.groups.get(0)?.configuration.version ?? 0);
      await bench.until(() => Math.max(...versions()) >= move.version + change);
      for (const node of bench.nodes) node.kill('power');
      for (const node of bench.nodes) node.start();
      await bench.until(() => bench.isDone(move));
      await bench.pass(bench.world.shape.network.silenceMaxUs / 1e6);
      await bench.expectOn('s4');
    },
  );

  it('arrives with its only replica, although the flush of the new leader is the last thing that happens', async () => {
    // A truncation of the log would be another event.
    const bench = await MoveBench.start(16, undefined, { tailInstances: 1_000 });
    for (const name of ['s2', 's3']) await bench.move(name);
    const move = bench.order('s1', 's4');
    const version = () => bench.node('s4').host?.groups.get(0)?.configuration.version ?? 0;
    await bench.until(() => version() >= move.version + 2);
    bench.stalled.add('s4');
    await bench.pass(5);
    bench.stalled.delete('s4');
    await bench.until(() => bench.isDone(move));
  });

  it('survives if its only remaining voter forgets in a crash that the other voter has left', async () => {
    const bench = await filled(15);
    for (const name of ['s2', 's3']) await bench.move(name);
    const move = bench.order('s1', 's4');
    const node = bench.node('s4');
    await bench.until(() => node.host!.groups.has(0));
    const group = node.host!.groups.get(0)!;
    const change = group.change.bind(group);
    group.change = (next) => {
      bench.stalled.add('s4');
      return change(next);
    };
    await bench.until(() => bench.stalled.has('s4'));
    await bench.pass(0.5);
    // A crash returns the store to a random recent state. Choose the oldest.
    jest.spyOn(node.store['fate'], 'pick').mockImplementationOnce(([flushed]) => flushed);
    node.kill('power');
    bench.stalled.clear();
    node.start();
    await bench.until(() => bench.isDone(move));
    await bench.pass(bench.world.shape.network.silenceMaxUs / 1e6);
    await bench.expectOn('s4');
  });

  it('keeps the rate, reports progress, and needs one snapshot although writes overflow the memory for the log', async () => {
    const bench = await filled(6, 64);
    bench.set({ moveBytesPerSecond: 16 * VALUE_BYTES });
    const startUs = bench.world.now;
    const move = bench.order('s1', 's4');
    await bench.until(() => bench.node('s4').host!.groups.has(0));
    const installs = jest.spyOn(bench.node('s4').host!.replicas.hosts.get(0)!.stateMachine, 'load');
    const progress: number[] = [];
    for (let round = 0; round < 60 && !bench.isDone(move); round++) {
      await bench.write(1);
      await bench.pass(0.1);
      if (bench.report.sentBytes !== undefined) progress.push(bench.report.sentBytes);
    }
    expect(bench.isDone(move)).toBe(true);
    expect(bench.world.now - startUs).toBeGreaterThan(3_000_000);
    expect(new Set(progress).size).toBeGreaterThan(2);
    expect(progress).toEqual(progress.toSorted((a, b) => a - b));
    await bench.pass(13);
    await bench.expectOn('s2', 's3', 's4');
    expect(bench.nodes.map(({ name }) => bench.rowCount(name, ARCHIVES))).toEqual([0, 0, 0, 0, 0]);
    expect(installs).toHaveBeenCalledTimes(1);
    expect(bench.report.bytes).toBeGreaterThan(64 * VALUE_BYTES);
  });

  it('halts during a pause, and leaves nothing behind if the move is cancelled', async () => {
    const bench = await filled(7, 40);
    bench.set({ moveBytesPerSecond: 16 * VALUE_BYTES });
    bench.order('s1', 's4');
    await bench.until(() => bench.report.sentBytes !== undefined);
    bench.set({ paused: true });
    const copied = bench.rowCount('s4', prefixOf(0));
    expect(copied).toBeGreaterThan(0);
    await bench.pass(5);
    expect(bench.rowCount('s4', prefixOf(0))).toBe(copied);
    await bench.move('s4');
    bench.set({ paused: false });
    await bench.expectOn('s1', 's2', 's3');
  });

  it('ends a move that a leader of store version 3 has left with four voters', async () => {
    const bench = await filled(16);
    await bench.elect('s1');
    const group = bench.node('s1').host!.groups.get(0)!;
    const change = group.change.bind(group);
    // Such a leader promoted the learner alone, where the present one begins a joint configuration.
    jest.spyOn(group, 'change').mockImplementation((next) => {
      const learner = group.configuration.members.find(({ nodeId }) => nodeId === 's4')!;
      return change(isJoint(next) ? withChanged(group.configuration, { ...learner, learner: false }) : next);
    });
    bench.order('s2', 's4');
    await bench.until(() => bench.voters.length === 4);
    await bench.expectOn('s1', 's3', 's4');
  });

  it('fails a scan that reaches the disk after the replica was erased', async () => {
    const bench = await filled(9);
    const { leader } = bench.report;
    const host = bench.node(leader).host!;
    const { rows } = host.replicas.hosts.get(0)!.stateMachine;
    const page = rows.page.bind(rows);
    let release = (): void => undefined;
    rows.page = (...range) => new Promise<void>((resolve) => (release = resolve)).then(() => page(...range));
    const scanned = host.handle(scanOf(0, '', '', await bench.now()));
    await bench.move(leader, 's4');
    await bench.pass(1);
    release();
    await expect(bench.settle(scanned)).rejects.toMatchObject({ kind: 'not-leader' });
  });
});

describe('a damaged replica', () => {
  it('keeps its vote while it is rebuilt, so the shard survives the loss of the leader meanwhile', async () => {
    const bench = await filled(32);
    await bench.elect('s1');
    bench.aim({});
    bench.storeOf('s3').transaction((tx) => tx.put(Buffer.of(...slotPrefix(prefixOf(0), 0), 0xff), Buffer.of(1)));
    const group = bench.node('s3').host!.groups.get(0)!;
    void bench
      .node('s1')
      .host!.handle({ kind: 'expel', shard: 0, replicaId: group.status().replicaId })
      .catch(() => undefined);
    await bench.until(() => group.awaitsRebuild);
    bench.lose('s1');
    await bench.write(1);
    await bench.move('s1', 's4');
    bench.node('s1').start();
    await bench.expectOn('s2', 's3', 's4');
  });

  it('is removed if it is a learner', async () => {
    const bench = await filled(30, 1);
    bench.node('s4').kill('process');
    bench.order('s1', 's4');
    await bench.until(() => bench.report.members.length === 4);
    const { leader, members } = bench.report;
    const { replicaId } = members.find(({ learner }) => learner)!;
    const host = bench.node(leader).host!;
    expect(await bench.settle(host.handle({ kind: 'expel', shard: 0, replicaId }))).toEqual({ kind: 'expelled' });
    expect(host.groups.get(0)!.configuration.members.map((member) => member.replicaId)).not.toContain(replicaId);
  });

  it('is reported as the last copy if the only other member is a learner', async () => {
    const bench = await filled(31, 1);
    for (const name of ['s2', 's3']) await bench.move(name);
    bench.node('s4').kill('process');
    bench.order('s1', 's4');
    await bench.until(() => bench.report.members.length === 2);
    bench.node('s1').kill('process');
    const recovery = recoverDisk(new SynodError('corrupt', 'bad block'), {
      self: { nodeId: 's1', incarnation: bench.incarnationOf('s1') },
      folder: { clusterId: 'c1', checkQuarantineRoom: jest.fn(), quarantine: jest.fn() },
      ports: { ...bench.ports.get('s5')!, coordination: bench.coordination },
    });
    await expect(bench.settle(recovery)).rejects.toThrow('no other node has shard 0');
  });
});

describe('the leadership of a shard', () => {
  it('makes a node unready by staying vacant', async () => {
    const bench = await filled(22, 1);
    for (const name of ['s1', 's2']) bench.lose(name);
    await bench.pass(6);
    expect(bench.node('s3').host?.obstacle).toBe('it hears no leader for 2 of 2 shards');
  });

  it('passes to the wanted leader, which then stops writing reports', async () => {
    const bench = await filled(20, 1);
    const leader = bench.voters.find((name) => name !== bench.report.leader);
    bench.aim({ leader });
    await bench.until(() => bench.report.leader === leader);
    await bench.pass(2);
    const revision = bench.coordination.currentRevision;
    await bench.pass(5);
    expect(bench.coordination.currentRevision).toBe(revision);
  });

  it('leaves a node that prepares to stop, and does not return although the node is the wanted leader', async () => {
    const bench = await filled(21, 1);
    const { leader } = bench.report;
    bench.aim({ leader });
    await bench.settle(bench.node(leader).host!.resign());
    for (const seconds of [0.1, 5]) {
      await bench.pass(seconds);
      expect(bench.voters.filter((name) => name !== leader)).toContain(bench.leaderOf(0)?.name);
    }
  });
});
