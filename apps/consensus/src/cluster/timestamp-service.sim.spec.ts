import { oracleProtocol } from '@synod/messages';
import { oracleKey } from '@synod/metadata';
import { MemoryCoordination } from '@synod/metadata/testing';
import { RequestStream, type SynodError } from '@synod/runtime';
import { World } from '@synod/simulation';
import { TimestampService, type TimestampServiceOptions } from './timestamp-service';

const SECOND_US = 1_000_000;

/** Two members, of which `m1` leads, and a client. */
async function bench() {
  const world = new World({ seed: 1 });
  const store = new MemoryCoordination();
  const state = { admit: (): Promise<void> => Promise.resolve(), suspected: [] as string[] };
  const [leader] = ['m1', 'm2'].map((name) => {
    const node = world.addNode(name, (ports) => {
      const service = new TimestampService({
        ports,
        time: { settle: () => true, nowMs: () => ports.clock.wallMs() },
        coordination: Object.assign(store, { localEntry: () => Promise.resolve(store.get(oracleKey())) }),
        group: { quorumBarrier: () => Promise.resolve({ kind: 'ready', applied: world.events }) },
        clientTransport: ports.transport,
        peerTransport: ports.transport,
        guard: { identify: () => undefined, admit: () => state.admit() },
        confirm: () => Promise.resolve('confirmed'),
        otherLeader: () => (name === 'm1' ? undefined : 'm1'),
        clientAddress: (member: string) => `${member}:1`,
        suspect: (member: string) => void state.suspected.push(member),
        peerAddresses: new Map([['m1', 'm1:2']]),
      } as unknown as TimestampServiceOptions);
      service.serve();
      if (name === 'm1') service.lead();
      return service;
    });
    node.start();
    return node;
  });
  const client = world.addNode('client', (ports) =>
    ['m1:1', 'm2:1'].map((address) => new RequestStream(ports, oracleProtocol(), address)),
  );
  client.start();
  await world.run(SECOND_US);
  /** Returns the kind of the answer of member 1 or 2 after some seconds; undefined if there is none. */
  const ask = async (member: number, seconds: number): Promise<string | undefined> => {
    let kind: string | undefined;
    client.host?.[member - 1]?.request({ kind: 'timestamps', count: 2 }, { timeoutUs: 30 * SECOND_US }).then(
      (answer) => (kind = answer.kind),
      (error: SynodError) => (kind = error.kind),
    );
    await world.run(world.now + seconds * SECOND_US);
    return kind;
  };
  return { world, state, leader, ask };
}

it('a follower redirects a caller, and forwards its requests if it comes back', async () => {
  const { ask } = await bench();
  const kinds = [await ask(2, 0.5), await ask(2, 1), await ask(2, 60), await ask(2, 1)];
  expect(kinds).toEqual(['not-leader', 'not-leader', 'timestamps', 'not-leader']);
});

it('a follower that cannot forward has its link checked, and redirects', async () => {
  const { world, state, ask } = await bench();
  world.network.firewall([{ from: 'm2', to: 'm1' }]);
  expect([await ask(2, 2), await ask(2, 3), state.suspected]).toEqual(['not-leader', 'not-leader', ['m1']]);
});

it('a member that cannot check rights sends its callers on once it no longer leads', async () => {
  const { world, state, leader, ask } = await bench();
  expect(await ask(1, 1)).toBe('timestamps');
  state.admit = () => new Promise(() => undefined);
  world.after(SECOND_US, () => leader?.host?.resign());
  expect([await ask(1, 2), await ask(1, 1)]).toEqual(['not-leader', 'not-leader']);
});
