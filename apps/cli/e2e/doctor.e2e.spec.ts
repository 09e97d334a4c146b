import { appendFileSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import type { Diagnosis } from '../src/doctor/diagnosis';
import type { Facts } from '../src/doctor/facts';
import { runProgram } from '../src/program';
import { Place, type ReadyLine, type Up } from './test-cluster';

type Report = Diagnosis & { readonly facts: Facts };

const SHAPE = ['--consensus', '3', '--storage', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];
const PASSWORD = 'the-password-of-ann';

let place: Place;
let up: Up;
let cluster: ReadyLine;

/** Runs a command inside the test process, which is much faster than a new process. */
async function run(...args: readonly string[]): Promise<{ code: number; out: string; err: string }> {
  const texts = { stdout: '', stderr: '' };
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    jest.spyOn(process[name], 'write').mockImplementation((text) => (texts[name] += String(text)) !== ''),
  );
  const code = await runProgram(args, process).finally(() => spies.forEach((spy) => spy.mockRestore()));
  return { code, out: texts.stdout, err: texts.stderr };
}

const connection = (): string[] => ['--endpoints', cluster.consensus.join(), '--certs-dir', cluster.certsDir!];

/** Reruns the doctor until its report meets a condition. Retries are needed because a node on a busy machine may miss a deadline. */
function reportWhere(what: string, holds: (report: Report) => boolean, flags = connection()) {
  return eventually(what, async () => {
    const { code, out } = await run('doctor', '--report', '-', ...flags);
    const report = JSON.parse(out) as Report;
    return holds(report) && { ...report, code, text: out };
  });
}

const problemsOf = ({ findings }: Diagnosis): string[] =>
  findings.filter(({ severity }) => severity === 'problem').map(({ rule, what }) => `${rule}: ${what}`);
const isComplete = (report: Report): boolean => problemsOf(report).length + report.notChecked.length === 0;

function kill(...ids: readonly string[]): void {
  for (const { id, pid } of cluster.processes) if (ids.includes(id)) process.kill(pid, 'SIGKILL');
}

beforeAll(async () => {
  place = await Place.find();
  // The zone carries a secret into the settings and the logs of running nodes.
  up = place.up([...SHAPE, '--secure', '--no-restart'], { env: { SYNOD_ZONE: PASSWORD } });
  cluster = await up.ready();
});

afterAll(async () => {
  up.kill('SIGTERM');
  await up.ended();
  await place.remove();
});

// The tests follow one cluster to its end, in this order.
describe('synod doctor', () => {
  it('collects the settings, the log and every metric of its rules from a healthy cluster', async () => {
    const { code, nodes, facts } = await reportWhere('a healthy cluster', isComplete);
    expect({ code, nodes }).toEqual({ code: 0, nodes: { known: 7, answering: 7 } });
    for (const node of facts.nodes) {
      expect(node).toMatchObject({ settings: { nodeId: node.nodeId }, clockAheadMs: expect.any(Number) as number });
      expect(node.log).not.toEqual([]);
    }
    const rules = ['node', 'cluster'].map((kind) =>
      readFileSync(`${__dirname}/../src/doctor/${kind}-rules.ts`, 'utf8'),
    );
    const samples = facts.nodes.flatMap(({ metrics = [] }) => metrics.map(({ name, labels }) => `${name}{${labels}`));
    const wanted = [...rules.join().matchAll(/'(synod_\w+)'/g)].map(([, name = '']) => name);
    expect(wanted.length).toBeGreaterThan(5);
    wanted.push('synod_wal_sync_seconds_bucket{le="0.1"');
    expect(wanted.filter((name) => !samples.some((sample) => sample.startsWith(name)))).toEqual([]);
  });

  it('keeps planted secrets out of the report', async () => {
    const key = readFileSync(path.join(cluster.certsDir!, 'users/root.key'), 'utf8');
    const message = `leak of ${PASSWORD}, postgres://ann:planted-in-url@db, token=planted-token, ${key}`;
    appendFileSync(path.join(place.data, 'logs/mapreduce-master-1.log'), `${JSON.stringify({ message })}\n`);
    process.env['DATABASE_PASSWORD'] = PASSWORD;
    const { text, facts } = await reportWhere('a complete report', isComplete, ['--data', place.data]);
    expect(facts.nodes.find(({ service }) => service === 'storage-shard')?.settings).toMatchObject({
      zone: '(hidden)',
    });
    expect(text).toContain('leak of (hidden)');
    const secrets = [PASSWORD, 'planted-in-url', 'planted-token', key.split('\n')[1]!];
    expect(secrets.filter((secret) => text.includes(secret))).toEqual([]);

    const file = path.join(place.folder, 'report.json');
    expect((await run('doctor', '--report', file, ...connection())).err).toContain(`Saved the report in ${file}`);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  it('says what it could not check for a user without rights', async () => {
    await run('user', 'add', 'ann', '--no-password', ...connection());
    await run('certs', 'add', 'user', 'ann', '--certs-dir', cluster.certsDir!);
    const flags = [...connection(), '--user', 'ann'];
    const { notChecked, facts } = await reportWhere('all nodes', ({ nodes }) => nodes.answering === 7, flags);
    expect(notChecked).toContainEqual(expect.stringMatching(/^log of .*consensus-1/));
    expect(facts.nodes.filter(({ log, settings }) => log ?? settings)).toEqual([]);
  });

  it('probes the writes for a user without rights, as status does only with --check', async () => {
    const flags = [...connection(), '--user', 'ann'];
    await reportWhere('probes that pass', ({ facts }) => facts.unwritable?.length === 0, flags);
    const checked = await eventually('a check that passes', async () => {
      const { code, out } = await run('status', '--check', '--json', ...flags);
      return code === 0 && out;
    });
    expect(JSON.parse(checked)).toMatchObject({ unwritable: [], brokenLinks: [] });
    expect(JSON.parse((await run('status', '--json', ...flags)).out)).not.toHaveProperty('unwritable');
  });

  it('tells a caller without certificates that the cluster needs them', async () => {
    const said = async () => (await place.synod(['doctor'])).output.includes(`${place.endpoint} requires TLS`);
    await eventually('the advice', said);
  });

  it('names a dead node, and exits with 1', async () => {
    kill('consensus-1');
    const report = await reportWhere(
      'one problem',
      (found) => problemsOf(found).length === 1 && found.nodes.answering === 6,
    );
    expect(problemsOf(report)[0]).toMatch(/^node-down: consensus-1 does not answer/);
    expect(report.code).toBe(1);
  });

  it('examines the remaining nodes of a cluster without a majority', async () => {
    kill('consensus-2');
    const isLost = (report: Report) =>
      report.facts.coordination.state === 'no-majority' && report.nodes.answering === 5;
    const { findings } = await reportWhere('the loss of the majority', isLost);
    expect(findings[0]).toMatchObject({ rule: 'no-majority' });
    expect(findings[0]?.advice).toContain('Start consensus-1 and consensus-2.');
    // The report has the reason, and not the whole list of the member's checks.
    await reportWhere('the reason of the last member', ({ facts }) =>
      facts.nodes.some(
        ({ nodeId, notReady }) => nodeId === 'consensus-3' && notReady === 'no majority of members answers',
      ),
    );
  });

  it('reads the log files of a cluster that is gone', async () => {
    up.kill('SIGTERM');
    await up.ended();
    const { facts } = await reportWhere('a report', () => true, ['--data', place.data]);
    expect(facts.nodes.filter(({ logFile }) => logFile?.lines.some((line) => line.includes('"level"')))).toHaveLength(
      7,
    );
    const { code, out, err } = await run('doctor', ...connection());
    expect(out).toContain(`problem  No consensus member answers (${place.endpoint}: nothing listens on the port;`);
    expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(/^error: found 1 problem;/) as string });
    expect(JSON.parse((await run('doctor', '--json', ...connection())).out)).toMatchObject({
      findings: [{ rule: 'unreachable' }],
    });
  });
});
