import { serviceDefinition } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { Account, type Labels, OTHERS } from './account';
import { ACCOUNTS_SERVICE, readAccounts, reportToWire } from './report';
import { highestOf, topRows } from './top';

const { GetAccounts } = serviceDefinition(ACCOUNTS_SERVICE);
const SCAN: Labels = { user: '', application: 'a', namespace: '', kind: 'collection', name: 'orders', shape: 'count' };
const MAIL: Labels = { ...SCAN, kind: 'queue', name: 'mail', shape: 'write' };
const account = (labels: Labels, figures: Partial<Account>) => Object.assign(new Account(labels), figures);

function read(answers: Record<string, Account[] | Error>) {
  const call = async ({ nodeId }: { nodeId: string }) => {
    const accounts = answers[nodeId]!;
    if (accounts instanceof Error) throw accounts;
    const wire = reportToWire({ accounts, slowQueries: [], coveredMs: 61_000, ownOnly: false });
    return GetAccounts.responseDeserialize(GetAccounts.responseSerialize(wire));
  };
  return readAccounts(
    { call },
    Object.keys(answers).map((nodeId) => ({ nodeId })),
    'minute',
  );
}

it('the accounts of all nodes add up, and an empty name stays apart from the others', async () => {
  const { accounts } = await read({
    s1: [account(SCAN, { calls: 1, cpuUs: 2_000, timeUs: 9_000, latencyUsMax: 9_000, advice: 'declare' })],
    s2: [account(SCAN, { calls: 2, cpuUs: 1_000, timeUs: 3_000, latencyUsMax: 2_000 })],
    s3: [account(OTHERS, { cpuUs: 6_000 }), account(MAIL, { cpuUs: 1_000, conflicts: 4 })],
  });
  expect(topRows(accounts, { by: ['user', 'shape'] })).toMatchObject([
    { user: '', shape: 'count', calls: 3, cpuShare: 0.3, latencyMsMean: 4, latencyMsMax: 9, advice: 'declare' },
    { name: 'mail' },
    { user: null, cpuMs: 6 },
  ]);
  expect(topRows(accounts, { by: ['queue'] }).map(({ name }) => name)).toEqual(['mail', null]);
  expect(topRows(accounts, { by: ['user'] })[0]).not.toHaveProperty('advice');
  const highest = Object.entries(highestOf(accounts)).map(([figure, { name }]) => `${figure} ${name}`);
  expect(highest).toEqual(['cpu orders', 'conflicts mail']);
});

it('a report names the nodes that it lacks', async () => {
  const answers = { s1: [], s2: new SynodError('unavailable', 'silent'), s3: new SynodError('overloaded', 'busy') };
  expect((await read(answers)).missing).toEqual([
    { node: 's2', reason: 'silent' },
    { node: 's3', reason: 'busy' },
  ]);
});

it('a refused caller gets the error, and no empty report', () =>
  expect(read({ s1: new SynodError('unauthenticated', 'who?') })).rejects.toMatchObject({ kind: 'unauthenticated' }));
