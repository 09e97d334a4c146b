import { followerArguments } from './host-follower';
import type { HostOptions } from './host-options';
import { planHost } from './host-plan';

function lineOf(options: Partial<HostOptions>): string | undefined {
  const plan = planHost(
    { hosts: ['m1', '::2'], dataDir: '/data', insecureListen: true, sections: [], ...options },
    'm1',
  );
  return followerArguments(plan)?.join(' ');
}

it('a host with --backup runs a follower that takes turns and knows all members', () => {
  expect(lineOf({})).toBeUndefined();
  expect(lineOf({ backup: 's3://vault/main/', backupKeep: 5_000 })).toBe(
    'backup follow s3://vault/main --take-turns --endpoints m1:2379,[::2]:2379 --keep 5000ms',
  );
});

it.each<[Partial<HostOptions>, RegExp]>([
  [{ backupKeep: 1 }, /needs --backup/],
  [{ backup: 's3://me:secret@vault/main' }, /^--backup: (?!.*secret)/],
  [{ backup: '/vault', insecureListen: false, certsDir: __dirname }, /synod certs add user backup/],
])('a host refuses %j', (options, message) => {
  expect(() => lineOf(options)).toThrow(message);
});
