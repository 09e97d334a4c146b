import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, freePorts, IN_CAMPAIGN, LoggedProcess, synod } from '@synod/harness';
import type { Member } from '../src/members/member-list';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-members-'));
const processes: LoggedProcess[] = [];
const endpoints: string[] = [];

afterAll(async () => {
  await Promise.all(processes.map((each) => each.end('SIGKILL')));
  rmSync(folder, { recursive: true });
});

function launch(app: string, flags: readonly string[]): LoggedProcess {
  const started = new LoggedProcess(app, { program: builtProgram(app), flags });
  processes.push(started);
  return started;
}

/** Starts a member with an empty data folder. */
async function startMember(peer: string, flags: readonly string[]): Promise<LoggedProcess> {
  const client = `127.0.0.1:${(await freePorts(1))[0]}`;
  endpoints.push(client);
  const dataDir = mkdtempSync(path.join(folder, 'member-'));
  return launch('consensus', ['--data-dir', dataDir, '--listen', client, '--peer-listen', peer, ...flags]);
}

const member = (...args: string[]) => synod(['member', ...args, '--endpoints', endpoints.join()]);

async function listed(): Promise<string[]> {
  const { members } = JSON.parse((await member('list', '--json')).out.toString()) as {
    members: (Member & { answers: boolean })[];
  };
  return members.map(({ name, role, peer, answers }) => `${name} ${role} ${peer} ${answers}`).sort();
}

/** Runs `member add` or `member replace`, and starts the new member with the flags that the command prints. */
async function join(command: string, name: string, peer: string, ...more: string[]): Promise<LoggedProcess> {
  const waiting = launch('cli', ['member', command, name, peer, ...more, '--endpoints', endpoints.join()]);
  const started = await startMember(peer, (await waiting.logged('--node-id')).trim().split(' '));
  await waiting.logged(`votes at ${peer}`);
  expect(await waiting.ended()).toBe(0);
  return started;
}

it('an operator replaces, adds and removes members without etcdctl', async () => {
  const [a = '', b = '', c = '', d = '', e = '', f = ''] = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  const initial = (name: string, third: string) => [
    '--node-id',
    name,
    '--initial-cluster',
    `n1=${a},n2=${b},n3=${third}`,
  ];
  const n1 = await startMember(a, initial('n1', c));
  const n2 = await startMember(b, initial('n2', c));
  const n3 = await startMember(c, initial('n3', c));
  for (const each of [n1, n2, n3]) await each.logged('"message":"ready"');
  await eventually('three registrations', async () => (await listed()).every((line) => line.endsWith('true')));
  expect((await member('replace', 'n3', d)).err).toContain('n3 still answers');
  expect((await member('add', 'n3', d)).err).toContain(`member replace n3 ${d}`);
  expect((await member('remove', 'n9')).err).toMatch(/n9 is no member; .* shows n1, n2, n3/);

  // A lost machine returns under its name, at another address. Its refusal names the command that works.
  await n3.end('SIGKILL');
  expect(await (await startMember(d, initial('n3', d))).logged('has no place')).toContain(`member replace n3 ${d}`);
  const secondN3 = await join('replace', 'n3', d);

  // Another lost machine is replaced under a new name. An address that is taken is refused before the old member is removed.
  await n2.end('SIGKILL');
  expect((await member('replace', 'n2', a, '--name', 'n4')).err).toContain('is the address of n1');
  await join('replace', 'n2', e, '--name', 'n4');
  expect(await member('replace', 'n2', e, '--name', 'n4')).toMatchObject({ code: 0 });

  const n5 = await join('add', 'n5', f);
  expect(await member('remove', 'n1')).toMatchObject({ code: 0 });
  expect(await n1.ended()).toBe(0);
  const remaining = [`n3 voter ${d}`, `n4 voter ${e}`, `n5 voter ${f}`];
  expect(await listed()).toEqual(remaining.map((line) => `${line} true`));

  await Promise.all([secondN3.end('SIGKILL'), n5.end('SIGKILL')]);
  const list = await member('list');
  expect([list.code, list.err]).toEqual([1, expect.stringContaining('may be out of date')]);
  expect(list.out.toString()).toMatch(/^n5 +voter +no answer/m);
});

if (IN_CAMPAIGN) {
  it('a change without a majority points to the recovery', async () => {
    expect((await member('remove', 'n5')).err).toContain('"Lost quorum"');
  });
}
