import { type ErrorKind, SynodError } from '@synod/runtime';
import { type CutOffMember, cutOffMembers, type MemberSearch } from './cut-off-members';

const MEMBERS = ['1', '2'].map((ID) => ({ ID, name: `c${ID}`, peerURLs: [`https://m${ID}:2380`] }));
const FIRST = { service: 'consensus', nodeId: 'c1' } as const;

/** Searches for the member `c2`. @param ports member id or error that each open port answers with */
async function search(
  ports: Record<string, { id: string } | ErrorKind>,
  registered: { service: 'consensus'; nodeId: string }[] = [FIRST],
): Promise<{ found: CutOffMember[]; calls: unknown[][] }> {
  const callUnary = jest.fn((address: string, _method: unknown, _request: unknown, _options: unknown) => {
    const answer = ports[address] ?? 'unavailable';
    return typeof answer === 'string'
      ? Promise.reject(new SynodError(answer, 'no'))
      : Promise.resolve({ header: { memberId: answer.id } });
  });
  const found = await cutOffMembers(MEMBERS, registered, {
    channels: { callUnary } as unknown as MemberSearch['channels'],
    endpoints: ['m1:2379', 'm2:2379'],
    token: 'secret',
    open: (addresses) => Promise.resolve(addresses.filter((address) => address in ports)),
  });
  return { found, calls: callUnary.mock.calls };
}

describe('a member without a registration', () => {
  it('runs if an endpoint answers with its id', async () => {
    const { found } = await search({ 'm1:2379': { id: '1' }, 'm2:2379': { id: '2' } });
    expect(found).toEqual([{ service: 'consensus', nodeId: 'c2', address: 'm2:2379', isPeerAddress: false }]);
  });

  it('runs if its peer port refuses a call, which carries no token', async () => {
    const { found, calls } = await search({ 'm2:2380': 'unimplemented' });
    expect(found).toEqual([{ service: 'consensus', nodeId: 'c2', address: 'm2:2380', isPeerAddress: true }]);
    expect(JSON.stringify(calls.map((call) => call[3]))).not.toContain('secret');
  });

  it('is down if its ports are closed, and is not dialled', async () => {
    const { found, calls } = await search({ 'm1:2379': { id: '1' } });
    expect({ found, called: calls.map(([address]) => address) }).toEqual({ found: [], called: ['m1:2379'] });
  });

  it('is down if its ports are open but silent', async () => {
    expect((await search({ 'm2:2379': 'unavailable', 'm2:2380': 'outcome-unknown' })).found).toEqual([]);
  });
});

it('the search sends nothing while all members are registered', async () => {
  expect(await search({ 'm1:2379': { id: '1' } }, [FIRST, { ...FIRST, nodeId: 'c2' }])).toEqual({
    found: [],
    calls: [],
  });
});
