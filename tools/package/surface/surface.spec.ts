import { WORKSPACE } from '@synod/harness';
import { commandsOf, presentProgram, presentServiceFlags } from './command-surface';
import { snapshotOf, updateIfAsked } from './snapshot';
import { TypeSurface } from './type-surface';

function changesOf(before: readonly string[], after: readonly string[]): { gone: string[]; added: string[] } {
  const [had, has] = [new Set(before), new Set(after)];
  return { gone: before.filter((fact) => !has.has(fact)), added: after.filter((fact) => !had.has(fact)) };
}

describe('the exports and their types', () => {
  let present: string[];
  beforeAll(() => {
    present = new TypeSurface(WORKSPACE).facts();
  });

  it('are those of the snapshot (SYNOD_UPDATE_SURFACE=1 writes it)', () => {
    updateIfAsked('types', present);
    expect(changesOf(snapshotOf('types'), present)).toEqual({ gone: [], added: [] });
  });

  it('show a change of an export, a member or an alternative', () => {
    const edited = new TypeSurface(WORKSPACE, (text) =>
      text
        .replace('export async function startCluster', 'export async function startNodes')
        .replace(/(interface Lock extends[^]*?readonly )fencingToken/, '$1token')
        .replace('export type ErrorKind =', "export type ErrorKind = | 'added'")
        .replace(/(export type ErrorKind =[^;]*?)\| 'already-exists'/, '$1'),
    );
    const { gone, added } = changesOf(present, edited.facts());
    const planted = [/^synod\/testing startCluster /, /^synod type:Lock \.fencingToken /, /is:"already-exists"$/];
    for (const pattern of planted) expect(gone).toContainEqual(expect.stringMatching(pattern));
    expect(gone.filter((fact) => !planted.some((each) => each.test(fact)))).toEqual([]);
    expect(added).toContain('synod type:ErrorKind is:"added"');
  });
});

describe('the commands and flags', () => {
  it('are those of the snapshot (SYNOD_UPDATE_SURFACE=1 writes it)', async () => {
    const present = [...commandsOf(await presentProgram()), ...presentServiceFlags()];
    updateIfAsked('commands', present);
    expect(changesOf(snapshotOf('commands'), present)).toEqual({ gone: [], added: [] });
  });

  it('show a change of a command or a flag', async () => {
    const program = await presentProgram();
    const before = commandsOf(program);
    const kv = program.commands.find((command) => command.name() === 'kv');
    const [put, get] = kv?.commands ?? [];
    put?.option('--added');
    Object.assign(put?.options.find(({ long }) => long === '--ttl') ?? {}, { long: '--time-to-live' });
    get?.name('fetch');
    const { gone, added } = changesOf(before, commandsOf(program));
    expect(gone).toContain('synod kv get');
    expect(gone.filter((fact) => !fact.startsWith('synod kv get'))).toEqual(['synod kv put --ttl=']);
    expect(added).toContain('synod kv put --added');
  });
});
