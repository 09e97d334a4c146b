import { type Message, voters } from '@synod/paxos';
import { SimFile } from '@synod/simulation';
import type { HostedGroup } from './hosted-group';
import { peerProtocol } from './links/peer-codec';
import type { PeerMessage } from './links/peer-messages';
import { OneGroup } from './testing/one-group';

const INITIAL = ['n1', 'n2', 'n3'];
/** Log limits so small that the log is truncated soon after each flush. */
const SHORT_LOG = { segmentBytes: 2_000, tailInstances: 0, tailBytes: 0 };
const NAMES = [...INITIAL, 'n4', 'n5', 'n6', 'n7'];

describe('membership changes', () => {
  it.each([undefined, SHORT_LOG])('a group moves to other machines, one by one, during writes', async (log) => {
    const cluster = new OneGroup(1, NAMES, INITIAL, log);
    const words = [await cluster.write()];
    for (const [incoming, outgoing] of [
      ['n4', 'n1'],
      ['n5', 'n2'],
      ['n6', 'n3'],
    ] as const) {
      expect(await cluster.add(incoming, true)).toBe(true);
      words.push(await cluster.write());
      await cluster.converge();
      expect(await cluster.promote(incoming)).toBe(true);
      words.push(await cluster.write());
      expect(await cluster.remove(outgoing)).toBe(true);
      words.push(await cluster.write());
      expect(await cluster.world.run(() => cluster.removed.has(outgoing), 10_000_000)).toBe(true);
      cluster.world.node(outgoing).kill('process');
    }
    const { members } = await cluster.converge();
    expect(members.map(({ replicaId, nodeId, learner }) => [replicaId, nodeId, learner])).toEqual([
      [4, 'n4', false],
      [5, 'n5', false],
      [6, 'n6', false],
    ]);
    for (const name of ['n4', 'n5', 'n6']) expect(words.filter((word) => !cluster.host(name)!.has(word))).toEqual([]);
  });

  it('a replica that was removed while it was down is notified, and never starts again', async () => {
    const cluster = new OneGroup(2, NAMES, INITIAL);
    await cluster.write();
    const victim = INITIAL.find((name) => cluster.leader!.status().leader !== name)!;
    cluster.world.node(victim).kill('power');
    expect(await cluster.remove(victim)).toBe(true);
    await cluster.write();
    cluster.world.node(victim).start();
    expect(await cluster.world.run(() => cluster.removed.has(victim), 20_000_000)).toBe(true);
    cluster.world.node(victim).kill('process');
    cluster.world.node(victim).start();
    await cluster.world.run(() => cluster.startErrors.has(victim), 5_000_000).catch(() => undefined);
    expect(cluster.startErrors.get(victim)).toContain(`${victim} was removed from group g and stops`);
  });

  it('a removed replica applies nothing when a slow flush ends, because its rows are being erased by then', async () => {
    const cluster = new OneGroup(3, NAMES, INITIAL);
    await cluster.write();
    const victim = cluster.host(INITIAL.find((name) => cluster.leader!.status().leader !== name)!)!;
    const flushes: (() => void)[] = [];
    jest.spyOn(victim.store, 'flush').mockImplementation(() => new Promise((resolve) => flushes.push(resolve)));
    await cluster.add('n4', true);
    const configuration = await cluster.converge();

    // A busy node learns in one turn that an entry is chosen, and that its replica is removed.
    const group = victim.group as HostedGroup<void>;
    const receive = group.receive.bind(group);
    const unread: Parameters<typeof receive>[] = [];
    jest.spyOn(group, 'receive').mockImplementation((from, message) => {
      if (message.kind === 'accept') receive(from, message);
      else unread.push([from, message]);
    });
    const word = await cluster.write();
    await cluster.world.run(cluster.world.now + 100_000);
    for (const message of unread) receive(...message);
    victim.host.leaveIfRemoved('g', { ...configuration, members: [] });

    await cluster.world.run(cluster.world.now + 100_000);
    for (const end of flushes) end();
    await cluster.world.run(cluster.world.now + 100_000);
    expect(victim.has(word)).toBe(false);
  });

  it('late messages to a destroyed replica have no effect on its successor on the same node', async () => {
    const cluster = new OneGroup(4, NAMES, INITIAL);
    await cluster.write();
    const returned = cluster.world.node('n3');
    expect(await cluster.remove('n3')).toBe(true);
    expect(await cluster.world.run(() => cluster.removed.delete('n3'), 10_000_000)).toBe(true);
    returned.kill('power');
    returned.replaceDisk();
    expect(await cluster.add('n3', false)).toBe(true);
    await cluster.write();
    await cluster.converge();
    const { group } = cluster.host('n3')!;
    expect(group.status().replicaId).toBe(4);

    // Messages that a member sent before it learned that replica 3 was removed. The network delivers them only now.
    const sender = ['n1', 'n2'].find((name) => cluster.leader!.status().leader !== name)!;
    const from = INITIAL.indexOf(sender) + 1;
    cluster.world.node(sender).kill('process');
    const received: PeerMessage[] = [];
    const late = cluster.world.addNode('late', (ports) => {
      const closed = (): void => undefined;
      return ports.transport.connect(peerProtocol(), 'n3:1', { receive: (message) => received.push(message), closed });
    });
    late.start();
    const ballot = { round: 99, replica: from };
    const send = async (to: number): Promise<string[]> => {
      received.length = 0;
      const words: Message[] = [
        { kind: 'prepare', ballot, firstInstance: 1 },
        { kind: 'accept', ballot, instance: 50, value: [Buffer.from('late')], chosenThrough: 0 },
      ];
      for (const message of words) late.host!.send({ kind: 'group', group: 'g', from, to, message });
      await cluster.world.run(cluster.world.now + 200_000);
      return received.flatMap((message) => (message.kind === 'group' ? [message.message.kind] : []));
    };
    const logged = (): string[] =>
      [...(returned.disk.folders.folder(['wal'])?.seen.values() ?? [])].map((file) =>
        file instanceof SimFile ? file.read(0, file.size).toString('latin1').replace(/\0+$/, '') : '',
      );
    await cluster.world.run(cluster.world.now + 100_000);
    const speaker = { clusterId: 'test', nodeId: sender, incarnation: `${sender}-disk`, speaks: 3, understands: 1 };
    late.host!.send({ kind: 'hello', ...speaker });
    await cluster.world.run(() => received.length > 0);
    const before = { log: logged(), promised: group.status().promised };
    expect(await send(3)).toEqual([]);
    expect({ log: logged(), promised: group.status().promised }).toEqual(before);
    // For comparison: the same messages do have an effect if they are addressed to the current replica.
    expect(await send(4)).toEqual(['promise', 'accepted']);
    expect(group.status().promised).toEqual(ballot);
  });

  it('a removed leader transfers leadership, and a change of an old configuration is rejected', async () => {
    const cluster = new OneGroup(3, NAMES, INITIAL);
    await cluster.write();
    const old = cluster.leader!;
    const { leader } = old.status();
    const stale = { ...old.configuration, version: old.configuration.version + 2 };
    expect(await cluster.settle(old.change(stale), 1_000_000)).toEqual({ kind: 'conflict' });
    const before = cluster.world.now;
    expect(await cluster.remove(leader!)).toBe(true);
    await cluster.world.run(() => cluster.leader !== undefined && cluster.leader !== old);
    expect(cluster.world.now - before).toBeLessThan(300_000); // Shorter than an election timeout.
    await cluster.write();
    const { members } = await cluster.converge();
    expect(members.map(({ nodeId }) => nodeId)).toEqual(INITIAL.filter((name) => name !== leader));
  });

  it.each(Array.from({ length: 12 }, (_, index) => index + 10))(
    'a group keeps every acknowledged word and stays available during random changes and faults (seed %i)',
    async (seed) => {
      // With an even seed, the log is truncated early, so that a member that joins late receives a snapshot with the configuration.
      const cluster = new OneGroup(seed, NAMES, INITIAL, seed % 2 === 0 ? SHORT_LOG : undefined);
      const draws = cluster.world.draws('test', 'changes');
      const words = [await cluster.write()];
      const spares = NAMES.filter((name) => !INITIAL.includes(name));
      for (let round = 0; round < 14; round++) {
        const configuration = cluster.leader?.configuration;
        const members = configuration?.members ?? [];
        const some = members.length > 0 ? draws.pick(members).nodeId! : 'n1';
        switch (draws.below(5)) {
          case 0: {
            const spare = spares.shift();
            if (spare !== undefined) await cluster.add(spare, draws.chance(1, 2));
            break;
          }
          case 1:
            await cluster.promote(some);
            break;
          case 2:
            if (configuration !== undefined && voters(configuration).length > 2) await cluster.remove(some);
            break;
          case 3:
            if (cluster.leader !== undefined) await cluster.settle(cluster.leader.transferLeadership(some), 3_000_000);
            break;
          case 4: {
            cluster.world.node(some).kill('power');
            if (draws.chance(1, 2)) await cluster.world.run(cluster.world.now + draws.below(3_000_000));
            cluster.world.node(some).start();
          }
        }
        words.push(await cluster.write());
      }
      const { members } = await cluster.converge();
      for (const { nodeId } of members) {
        expect(words.filter((word) => !cluster.host(nodeId!)!.has(word))).toEqual([]);
      }
    },
  );
});
