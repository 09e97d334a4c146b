import { ManualTime } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import { Sessions } from './sessions';

const MINUTE_US = 60_000_000;

function someSessions() {
  const time = new ManualTime();
  const sessions = new Sessions(time, (credentials) => ({
    check: () =>
      credentials?.password === 'right' ? Promise.resolve() : Promise.reject(new SynodError('unauthenticated', 'no')),
    rest: jest.fn(),
  }));
  const pass = async (minutes: number): Promise<void> => {
    await time.advance(minutes * MINUTE_US);
    sessions.sweep();
  };
  return {
    sessions,
    pass,
    signIn: (user: string, password = 'right', host = 'here') => sessions.signIn({ user, password }, host),
  };
}

describe('sessions', () => {
  it('share nothing, even for the same user', async () => {
    const { sessions, signIn } = someSessions();
    const tokens = [sessions.ownToken, await signIn('ann'), await signIn('ann')];
    expect(new Set(tokens.map((token) => sessions.use(token))).size).toBe(3);
    await expect(signIn('ann', 'wrong')).rejects.toMatchObject({ kind: 'unauthenticated' });
  });

  it('close their connections after a minute without calls, and end after half an hour', async () => {
    const { sessions, signIn, pass } = someSessions();
    const token = await signIn('ann');
    const visit = sessions.use(token);
    await pass(0.9);
    expect(visit.rest).not.toHaveBeenCalled();
    await pass(1);
    expect([visit.rest.mock.calls.length, sessions.knows(token)]).toEqual([1, true]);
    await pass(29);
    expect(() => sessions.use(token)).toThrow('the session has ended');
  });

  it('end after twelve hours, even if they are in use', async () => {
    const { sessions, signIn, pass } = someSessions();
    const token = await signIn('ann');
    let minutes = 0;
    for (; sessions.knows(token) && minutes < 1_000; minutes += 20) {
      sessions.use(token);
      await pass(20);
    }
    expect(minutes).toBe(12 * 60 + 20);
  });

  it("of one user never push out another user's", async () => {
    const { sessions, signIn } = someSessions();
    const tokens = [await signIn('bob')];
    for (let login = 0; login < 100; login++) tokens.push(await signIn('ann'));
    expect(tokens.filter((token) => sessions.knows(token))).toEqual([tokens[0], ...tokens.slice(-8)]);
  });

  it("can begin during a flood of another host's logins", async () => {
    const { signIn } = someSessions();
    const flood = Promise.allSettled(Array.from({ length: 20 }, () => signIn('ann', 'wrong', 'elsewhere')));
    await expect(signIn('bob')).resolves.toEqual(expect.any(String));
    await flood;
  });

  it('do not begin after the console has stopped', async () => {
    const { sessions, signIn } = someSessions();
    const login = signIn('ann');
    sessions.close();
    await expect(login).rejects.toMatchObject({ kind: 'unavailable' });
  });

  it('are bounded, and so are the logins in progress', async () => {
    const { signIn } = someSessions();
    const flood = await Promise.allSettled(Array.from({ length: 20 }, (_, index) => signIn(`flood${index}`)));
    expect(flood.filter(({ status }) => status === 'fulfilled')).toHaveLength(4);
    for (let user = 4; user < 64; user++) await signIn(`user${user}`);
    await expect(signIn('late')).rejects.toMatchObject({ kind: 'overloaded' });
  });
});
