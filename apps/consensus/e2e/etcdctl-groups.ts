import { existsSync } from 'node:fs';
import path from 'node:path';
import { eventually, type RunOptions } from '@synod/harness';
import type { Etcdctl } from './etcdctl';

/** Test fixture for etcdctl: a command runner and a scratch folder. */
export interface EtcdctlBench {
  readonly etcdctl: Etcdctl;
  /** Client addresses of the running members. */
  readonly endpoints: readonly string[];
  /** Flags that give `etcdctl make-mirror` access to the destination cluster. */
  readonly mirrorFlags: readonly string[];
  readonly folder: string;
  /** Whether authentication is enabled. If not, etcdctl commands with a password fail, and the test skips them. */
  readonly usersAreChecked: boolean;
}

/** Returns whether a command failed because the leader changed. The command may still have taken effect. */
export function leaderChanged(output: string): boolean {
  return /etcdserver: (request timed out|leader changed|no leader)/.test(output);
}

class LeaderChanged extends Error {}

/** Maximum number of attempts to run the etcdctl test commands. A leader change aborts the current attempt. */
const RUNS_MAX = 3;

/**
 * Tests every etcdctl 3.4 command group except `check`.
 * @param name prefix for key names and file names
 */
export async function runEveryGroup(bench: EtcdctlBench, name: string): Promise<void> {
  for (let run = 1; ; run++) {
    try {
      return await runOnce(bench, `${name}-${run}`);
    } catch (error) {
      if (!(error instanceof LeaderChanged) || run === RUNS_MAX) throw error;
    }
  }
}

async function runOnce(bench: EtcdctlBench, name: string): Promise<void> {
  const { endpoints, folder, mirrorFlags } = bench;
  const [first = ''] = endpoints;
  const g = `groups/${name}`;
  const etcdctl = async (words: string, options: RunOptions = {}, at = endpoints): Promise<string> => {
    const { output } = await bench.etcdctl.at(...at).run(words.split(' '), options);
    if (leaderChanged(output)) throw new LeaderChanged(`${words}: ${output}`);
    return output;
  };
  const says = async (words: string, expected: RegExp | string, options = {}, at = endpoints): Promise<void> => {
    const said = await etcdctl(words, options, at);
    if (typeof expected === 'string') expect([words, said]).toEqual([words, expected]);
    else expect([words, said]).toEqual([words, expect.stringMatching(expected)]);
  };

  await says(`put ${g}/a 1`, 'OK\n');
  await says(`get ${g}/a`, `${g}/a\n1\n`);
  const txn = `value("${g}/a") = "1"\n\nput ${g}/a 2\nget ${g}/a\n\nget ${g}/a\n\n`;
  await says('txn', `SUCCESS\n\nOK\n\n${g}/a\n2\n`, { input: txn });
  await says('txn', `FAILURE\n\n${g}/a\n2\n`, { input: txn });
  await says(`put ${g}/b 1`, 'OK\n');
  await says(`del ${g}/b`, '1\n');

  const revision = /"revision":(\d+)/.exec(await etcdctl(`get ${g}/a -w json`))?.[1] ?? '';
  const sinceThen = Number(revision);
  await says(`watch ${g}/a --rev ${sinceThen - 3}`, new RegExp(`PUT\n${g}/a\n2`), { until: /\n2\n/ });
  await says(`compaction ${revision}`, `compacted revision ${revision}\n`);
  await says('get x --rev 1', /etcdserver: mvcc: required revision has been compacted/);

  const lease = /lease ([0-9a-f]+) granted with TTL\(60s\)/.exec(await etcdctl('lease grant 60'))?.[1] ?? '';
  await says(`put ${g}/leased 1 --lease ${lease}`, 'OK\n');
  await says(`lease keep-alive --once ${lease}`, `lease ${lease} keepalived with TTL(60)\n`);
  await says(
    `lease timetolive ${lease} --keys`,
    new RegExp(`granted with TTL\\(60s\\).*attached keys\\(\\[${g}/leased\\]\\)`),
  );
  await says('lease list', new RegExp(lease));
  await says(`lease revoke ${lease}`, `lease ${lease} revoked\n`);
  await says(`get ${g}/leased`, '');

  await says(`lock ${g}/lock echo held`, /held\n/);
  await says(`elect ${g}/election me`, new RegExp(`${g}/election/[0-9a-f]+\nme\n`), { until: /\nme\n/ });

  await says('user list', /root\n/);
  await says(`user add ${name}:pw`, `User ${name} created\n`);
  await says(`role add ${name}`, `Role ${name} created\n`);
  await says(`role grant-permission ${name} read ${g}/a`, `Role ${name} updated\n`);
  await says(`user grant-role ${name} ${name}`, `Role ${name} is granted to user ${name}\n`);
  await says(`role get ${name}`, new RegExp(`KV Read:\n\t${g}/a\n`));
  if (bench.usersAreChecked) {
    await says(`--user ${name}:pw get ${g}/a`, `${g}/a\n2\n`);
    await says(`--user ${name}:pw put ${g}/a 3`, /etcdserver: permission denied/);
  }
  await says(`user delete ${name}`, `User ${name} deleted\n`);
  await says(`role delete ${name}`, `Role ${name} deleted\n`);

  await says('member list', /started, n1, /);
  const added = /Member +([0-9a-f]+) added/.exec(
    await etcdctl(`member add ${name} --learner --peer-urls=https://127.0.0.1:1`),
  )?.[1];
  await says(`member remove ${added}`, /removed from cluster/);

  await says('alarm list', '');
  await says('alarm disarm', '');
  await says('defrag', new RegExp(`(Finished defragmenting etcd member.*\n){${endpoints.length}}`));
  await says('endpoint health', new RegExp(`(is healthy.*\n.*){${endpoints.length}}`, 's'));
  await says('endpoint hashkv', new RegExp(`^(\\S+, \\d+\n){${endpoints.length}}$`));
  const file = path.join(folder, `${name}.snapshot`);
  await says(`snapshot save ${file}`, /Snapshot saved at/, {}, [first]);
  expect(existsSync(file)).toBe(true);

  // `make-mirror` prints its progress only every 30 s. So wait until the copied key appears at the destination.
  const ended = new AbortController();
  const source = bench.etcdctl.at(...endpoints);
  const words = ['make-mirror', `--prefix=${g}/`, `--dest-prefix=mirror/${name}/`, ...mirrorFlags, first];
  const mirror = source.run(words, { signal: ended.signal });
  const copied = async (): Promise<boolean> => (await etcdctl(`get mirror/${name}/a`)) === `mirror/${name}/a\n2\n`;
  await eventually('the mirror to copy', copied);
  ended.abort();
  await mirror;

  const moved = await source.moveLeader();
  expect(moved.said).toBe(moved.expected);
}
