import { PULSE } from '@synod/metadata';
import { type Channels, GREETING_METADATA, SynodError } from '@synod/runtime';
import { OlderClients } from './older-clients';

const SDK = { [PULSE.header]: 'true' };
const from = (peer: string, metadata: Record<string, string>) => ({ peer, metadata: (key: string) => metadata[key] });

/** Returns three members, of which the first asks the others. */
function trio(down: readonly string[] = []) {
  const ids = ['c1', 'c2', 'c3'];
  const callUnary = (address: string) => {
    if (down.includes(address)) return Promise.reject(new SynodError('unavailable', 'down'));
    return Promise.resolve(all[ids.indexOf(address)]!.handlers().ListOlderClients!({}, undefined as never));
  };
  const all: OlderClients[] = ids.map(() => new OlderClients({ callUnary } as unknown as Channels));
  const membership = { addresses: new Map(ids.map((id) => [id, id])) };
  const member = { nodeId: 'c1', members: ids.map((nodeId) => ({ nodeId })), membership } as never;
  return { c1: all[0]!, c3: all[2]!, obstacle: () => all[0]!.obstacle(member) };
}

it('an older SDK at any member is an obstacle until its stream ends', async () => {
  const { c1, c3, obstacle } = trio();
  const ends = [
    c1.add(from('10.0.0.7:4001', SDK)),
    c3.add(from('10.0.0.8:4002', { ...SDK, 'synod-release': '0.5.1; store-version=7' })),
  ];
  expect(await obstacle()).toContain('10.0.0.7:4001 (Synod 0.5.0 or earlier), 10.0.0.8:4002 (Synod 0.5.1);');
  for (const end of ends) end();
  expect(await obstacle()).toBeUndefined();
});

it('the present SDK and a client of etcd are no obstacle', async () => {
  const { c1, c3, obstacle } = trio();
  c1.add(from('10.0.0.7:4001', { ...SDK, ...GREETING_METADATA }));
  c3.add(from('10.0.0.8:4002', {}));
  expect(await obstacle()).toBeUndefined();
});

it('a program with several streams is named once, until the last has ended', async () => {
  const { c1, obstacle } = trio();
  const [first, second] = [c1.add(from('10.0.0.7:4001', SDK)), c1.add(from('10.0.0.7:4001', SDK))];
  const once = 'connected from 10.0.0.7:4001 (Synod 0.5.0 or earlier);';
  expect(await obstacle()).toContain(once);
  first();
  expect(await obstacle()).toContain(once);
  second();
  expect(await obstacle()).toBeUndefined();
});

it('a member that does not answer is an obstacle', async () => {
  expect(await trio(['c2']).obstacle()).toBe('c2 did not say which programs are connected; try again');
});

it('the error names ten programs, and counts the rest', async () => {
  const { c1, c3, obstacle } = trio();
  for (let port = 0; port < 15; port++) for (const member of [c1, c3]) member.add(from(`10.0.0.7:${port}`, SDK));
  expect(await obstacle()).toContain('10.0.0.7:9 (Synod 0.5.0 or earlier), and 20 more;');
});
