import { WORKSPACE } from '@synod/harness';
import { commandsInHelp, commandsOf, presentProgram, presentServiceFlags } from './command-surface';
import { CHECKOUT_TO_FREEZE, freeze, frozen, RELEASES } from './frozen';
import { TypeSurface } from './type-surface';

/** Former members of the client's parts, which docs/reference/compatibility.md excludes. The samples reach them through public names. */
const FORMER_INTERNALS = [
  /^@synod\/client disputedRows \(0\) \.(request|followSplit) /,
  /^@synod\/client type:SynodClient \.reader \.read \(3\) /,
  /^@synod\/client type:SynodClient \.transactions \.run \(0\) \(0\) \.(expect|nowTs|shortcuts) /,
];

/** Fact that the sample took from a short declaration of express-session. The released package had the library's own type there. */
const NEVER_RELEASED = 'synod/express-session type:SynodSessionStore .createSession (0) []';

const brokenTypes = (surface: TypeSurface, release: string): string[] =>
  frozen(release, 'types').filter(
    (fact) =>
      fact !== NEVER_RELEASED && !FORMER_INTERNALS.some((pattern) => pattern.test(fact)) && !surface.holds(fact),
  );

function brokenCommands(release: string, program = presentProgram()): string[] {
  const present = new Set([...commandsOf(program), ...presentServiceFlags()]);
  return frozen(release, 'commands').filter((fact) => !present.has(fact));
}

if (CHECKOUT_TO_FREEZE === undefined) {
  describe('the exports and their types', () => {
    let present: TypeSurface;
    beforeAll(() => {
      present = new TypeSurface(WORKSPACE);
    });

    it.each(RELEASES)('have all that %s had', (release) => {
      expect(brokenTypes(present, release)).toEqual([]);
    });

    it('can be frozen, although some types contain themselves', () => {
      expect(present.facts()).toContain('synod/jobs type:Rows .map ()');
    });

    it('fail the check if an export, a member or an alternative goes, but not if one is added', () => {
      const edited = new TypeSurface(WORKSPACE, (text) =>
        text
          .replace('export async function startCluster', 'export async function startNodes')
          .replace(/(interface Lock extends[^]*?readonly )fencingToken/, '$1token')
          .replace('export type ErrorKind =', "export type ErrorKind = | 'added'")
          .replace(/(export type ErrorKind =[^;]*?)\| 'already-exists'/, '$1'),
      );
      const broken = brokenTypes(edited, '0.2.0');
      const planted = [/^synod\/testing startCluster /, /^synod type:Lock \.fencingToken /, /is:"already-exists"$/];
      for (const pattern of planted) expect(broken).toContainEqual(expect.stringMatching(pattern));
      expect(broken.filter((fact) => present.holds(fact) && !planted.some((each) => each.test(fact)))).toEqual([]);
    });
  });

  describe('the commands and flags', () => {
    it.each(RELEASES)('have all that %s had', (release) => {
      expect(brokenCommands(release)).toEqual([]);
    });

    it('fail the check if a command or a flag goes, but not if one is added', () => {
      const program = presentProgram();
      const kv = program.commands.find((command) => command.name() === 'kv');
      const [put, get] = kv?.commands ?? [];
      put?.option('--added');
      Object.assign(put?.options.find(({ long }) => long === '--ttl') ?? {}, { long: '--time-to-live' });
      get?.name('fetch');
      const broken = brokenCommands('0.2.0', program);
      expect(broken).toContain('synod kv get');
      expect(broken.filter((fact) => !fact.startsWith('synod kv get'))).toEqual(['synod kv put --ttl=']);
    });
  });
} else {
  const checkout = CHECKOUT_TO_FREEZE;
  it('the types of a release are frozen', () => freeze(checkout, 'types', new TypeSurface(checkout).facts()));
  it('the commands of a release are frozen', () => freeze(checkout, 'commands', commandsInHelp(checkout)), 300_000);
}
