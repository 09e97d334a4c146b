import { ManualTime } from '@synod/metadata/testing';
import type { CallContext } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { SecureGuard } from './guard';
import { guardedService } from './guarded-service';
import type { Permit } from './permit';
import type { User } from './principal';
import { Rights } from './rights';
import { tenant } from './testing';

const SECOND_US = 1_000_000;
const OPEN = ['open', 'open', 'open'];
const never = new Promise<never>(() => undefined);

function reader(prefix: string): User {
  return { ...tenant('ada'), rights: new Rights([{ kind: 'store', prefix: Buffer.from(prefix), use: 'read' }]) };
}

/** Opens a read, a write and a stream. All need the key `r/1`, and are silent until `finish` is called. */
async function openCalls(startUs = 0) {
  const time = new ManualTime();
  await time.advance(startUs);
  const resolve = jest.fn<Promise<User | undefined>, []>().mockResolvedValue(tenant('ada'));
  const guard = new SecureGuard({ clock: time, timers: time, resolve, refused: () => undefined });
  let finish = (): void => undefined;
  const finished = new Promise<object>((done) => (finish = () => done({})));
  const wait = (_: unknown, __: CallContext, permit: Permit): Promise<object> => {
    permit.checkKey('read', Buffer.from('r/1'));
    return finished;
  };
  const { Get, Mutate, Watch } = guardedService(guard, 'synod.storage.v1.Storage', {
    Get: wait,
    Mutate: wait,
    Watch: async function* (...call) {
      yield await wait(...call);
    },
  });
  const watch = async (request: never, context: CallContext): Promise<void> => {
    for await (const response of Watch!(request, context)) sent.push(response);
  };
  const sent: unknown[] = [];
  const kinds = [...OPEN];
  const messages: string[] = [];
  const outcomes = [Get!, Mutate!, watch].map(async (handle, index) => {
    const ending = new AbortController();
    const abort = (reason: SynodError): void => {
      kinds[index] = reason.kind;
      messages.push(reason.message);
      ending.abort(reason);
    };
    const context = { peer: 'a:1', token: 'secret', signal: ending.signal, abort } as unknown as CallContext;
    return Promise.resolve(handle({} as never, context)).then(
      () => 'done',
      ({ kind }: SynodError) => kind,
    );
  });
  await time.settle();
  const finishAll = (): Promise<string[]> => {
    finish();
    return Promise.all(outcomes);
  };
  return { time, resolve, kinds, messages, sent, finish: finishAll };
}

it.each([
  ['is removed', undefined, 'unauthenticated'],
  ['loses all rights', { ...tenant('ada'), rights: new Rights([]) }, 'permission-denied'],
  ['keeps only other keys', reader('w/'), 'permission-denied'],
])('silent calls end when their user %s, and a write does not count as refused', async (_, user, kind) => {
  const { time, resolve, kinds, sent, finish } = await openCalls();
  await time.advance(60 * SECOND_US);
  expect(kinds).toEqual(OPEN);
  resolve.mockResolvedValue(user);
  await time.advance(SECOND_US);
  expect(kinds).toEqual([kind, 'outcome-unknown', kind]);
  expect(await finish()).toEqual(kinds);
  expect(sent).toEqual([]);
});

it('a call whose user loses all rights learns which one it needs', async () => {
  const { time, resolve, messages } = await openCalls();
  resolve.mockResolvedValue({ ...tenant('ada'), rights: new Rights([]) });
  await time.advance(2 * SECOND_US);
  expect(messages).toHaveLength(OPEN.length);
  for (const message of messages) expect(message).toContain('may not read the key "r/1"');
});

it('calls outlast a change that leaves their keys, share one lookup a second, and cause none after their end', async () => {
  const { time, resolve, finish } = await openCalls();
  resolve.mockClear().mockResolvedValue(reader('r/1'));
  await time.advance(5 * SECOND_US);
  expect(await finish()).toEqual(['done', 'done', 'done']);
  await time.advance(5 * SECOND_US);
  expect(resolve).toHaveBeenCalledTimes(5);
});

it('a brief write is not cut off by a token that expires meanwhile', async () => {
  const { time, resolve, kinds } = await openCalls(0.9 * SECOND_US);
  resolve.mockResolvedValue(undefined);
  await time.advance(0.2 * SECOND_US);
  expect(kinds).toEqual(OPEN);
});

it.each([
  ['fail', () => Promise.reject(new SynodError('unavailable', 'no leader'))],
  ['hang', () => never],
])('calls outlast an election, but end if lookups %s for 10 s', async (_, lookUp) => {
  const { time, resolve, kinds } = await openCalls();
  resolve.mockImplementation(lookUp);
  await time.advance(9 * SECOND_US);
  expect(kinds).toEqual(OPEN);
  await time.advance(SECOND_US);
  expect(kinds).toEqual(['unavailable', 'outcome-unknown', 'unavailable']);
});
