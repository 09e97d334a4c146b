import { CHAPTER_IDS } from '../model/script';
import { Reader } from '../testing/reader';
import { EN } from '../text/en';
import { fill } from '../text/types';
import { board, marked } from './tour';

const outcomes = ({ frame }: Reader) => board(frame.scene, 'requests')?.requests.map(({ outcome }) => outcome);
const accounts = ({ frame }: Reader) => board(frame.scene, 'accounts')?.accounts ?? [];
const balances = (reader: Reader) => accounts(reader).map(({ balance }) => balance);
const locked = (reader: Reader) => accounts(reader).flatMap((account) => (account.locked ? account.name : []));
const attempts = ({ frame }: Reader) => board(frame.scene, 'tasks')?.tasks.map((task) => task.attempts);

async function after(chapter: (typeof CHAPTER_IDS)[number], steps?: number): Promise<Reader> {
  const reader = await Reader.open(chapter);
  await reader.takeSteps(steps);
  return reader;
}

it.each(CHAPTER_IDS)('the tour of %s reaches every goal on another seed, and the page has words for it', async (id) => {
  const reader = await Reader.open(id, 2);
  await reader.takeSteps();
  const { notes, checks } = reader.frame;
  expect(notes.map(({ topic, args }) => fill(EN.topics[topic], args)).join()).not.toContain('{');
  expect(Object.keys(EN.invariants)).toEqual(expect.arrayContaining([...checks]));
});

describe('the lessons tell the truth', () => {
  it('three of five nodes acknowledge a write, and two do not', async () => {
    expect(outcomes(await after('majority', 3))).toEqual(['yes', 'yes', 'unknown']);
  });

  it('the higher ballot wins', async () => {
    expect(marked((await after('two-proposers')).frame.scene, 'leader')).toEqual(['n3']);
  });

  it('the promises to a dead candidate force a higher ballot', async () => {
    const reader = await after('two-proposers', 1);
    await reader.give('crash', 'n3');
    await reader.wait(5_000);
    const [leader] = marked(reader.frame.scene, 'leader');
    expect(board(reader.frame.scene, 'logs')?.rows.find(({ node }) => node === leader)?.promised).toMatch(/^[2-9]\./);
  });

  it('a step whose command is impossible is not reported as a success', async () => {
    const reader = await after('majority', 1);
    await reader.give('crash', 'n1');
    await expect(reader.takeSteps(1)).rejects.toThrow('step 2 is missed');
  });

  it('a value that only the dead leader knew to be chosen stays in the log', async () => {
    const reader = await after('leader-dies', 1);
    const second = () => board(reader.frame.scene, 'logs')?.rows.map(({ entries }) => entries[1]);
    expect(second()).toEqual([{ value: 'A' }, ...Array<unknown>(4).fill({ value: 'A', ballot: '1.1' })]);
    await reader.takeSteps();
    expect(second()).toEqual(Array(5).fill({ value: 'A' }));
  });

  it('the write of the minority disappears when the network heals', async () => {
    const reader = await after('partition');
    expect(outcomes(reader)).toEqual(['unknown', 'yes']);
    expect(JSON.stringify(board(reader.frame.scene, 'logs'))).not.toContain('"A"');
  });

  it('one no aborts a transfer', async () => {
    const reader = await after('unanimity');
    expect(outcomes(reader)).toEqual(['yes', 'no', 'yes']);
    expect(balances(reader)).toEqual([80, 110, 105, 105]);
  });

  it('a repeated commit pays nobody twice', async () => {
    const reader = await after('unanimity', 1);
    for (const topic of ['anchor-commit', 'resolve-commit'] as const)
      await reader.give('repeat', (await reader.sees(topic))[0]);
    await reader.wait(2_000);
    expect([reader.count('anchor-commit'), reader.count('resolve-commit')]).toEqual([2, 3]);
    expect(balances(reader)).toEqual([80, 110, 110, 100]);
  });

  it('the textbook protocol keeps its locks while the coordinator is dead', async () => {
    const reader = await after('plain-commit', 2);
    await reader.wait(20_000);
    expect(locked(reader)).toEqual(['Alice', 'Bob', 'Carol']);
  });

  it('Synod releases its locks even if the leader of the anchor dies with the coordinator', async () => {
    const reader = await after('synod-commit', 1);
    for (const node of ['coordinator-1', 'storage-1']) await reader.give('crash', node);
    expect(locked(reader)).toEqual(['Bob', 'Carol']);
    await reader.wait(8_000);
    expect(locked(reader)).toEqual([]);
  });

  it('Synod finishes a committed transfer without its coordinator', async () => {
    expect(balances(await after('synod-commit'))).toEqual([80, 110, 110, 100]);
  });

  it('the ring moves far fewer shards than hash mod n', async () => {
    const ring = board((await after('ring', 1)).frame.scene, 'ring');
    expect(2 * (ring?.shards.filter(({ moved }) => moved).length ?? NaN)).toBeLessThan(ring?.movedByModulo ?? NaN);
  });

  it('a split outlives its leader, and the moved account takes a transfer', async () => {
    const reader = await after('shard-splits', 2);
    expect(reader.count('split-published')).toBe(0);
    await reader.takeSteps();
    expect(balances(reader)).toEqual([80, 110, 110, 100]);
    expect(board(reader.frame.scene, 'placement')?.rows[0]?.replicas).toHaveLength(6);
  });

  it('a new master repeats no task', async () => {
    const reader = await after('map-reduce', 1);
    await reader.wait(300);
    for (const verb of ['crash', 'restart'] as const) await reader.give(verb, 'master');
    await reader.wait(6_000);
    expect([reader.count('job-done'), reader.count('assign-map'), reader.count('assign-reduce')]).toEqual([1, 6, 2]);
  });

  it('a straggler costs one more attempt, and a lost worker two', async () => {
    const repeated = async (chapter: 'straggler' | 'lost-worker') =>
      attempts(await after(chapter))?.filter((count) => count > 1);
    expect([await repeated('straggler'), await repeated('lost-worker')]).toEqual([[2], [2, 2]]);
  });
});
