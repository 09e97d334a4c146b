import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { flagsOf } from '@synod/launcher';
import { readHostOptions, withHostOptions } from './host-options';
import { type HostPlan, planHost } from './host-plan';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-host-'));
const config = path.join(folder, 'host.yaml');
const FILE = 'hosts: [m1, m2, m3, m4]\ndataDir: /data\ncertsDir: /certs\n';

afterAll(() => rmSync(folder, { recursive: true }));

/** Plans the machine whose host name is m2. */
function plan(file: string, ...flags: string[]): HostPlan {
  writeFileSync(config, file);
  const command = withHostOptions(new Command()).parse(['--config', config, ...flags], { from: 'user' });
  return planHost(readHostOptions(command), 'm2');
}

const commandLine = (host: HostPlan, index: number): string => flagsOf(host, host.processes[index]!, '/x').join(' ');

it('a machine finds its number by its host name, and a flag wins over the file', () => {
  expect(plan(FILE).processes.map(({ id }) => id.slice(-2))).toEqual(Array(5).fill('-2'));
  expect(plan(`${FILE}host: m1`, '--host', 'm3').processes[0]?.id).toBe('consensus-3');
});

it('a fourth machine runs no member, and leaves the list of members as it was', () => {
  const fourth = plan(FILE, '--host', 'm4');
  expect(fourth.processes.map(({ service }) => service)).not.toContain('consensus');
  expect(commandLine(fourth, 0)).toContain('--consensus m1:2379,m2:2379,m3:2379 ');
  expect(commandLine(plan(FILE), 0)).toContain(
    '--initial-cluster consensus-1=m1:2380,consensus-2=m2:2380,consensus-3=m3:2380 ',
  );
});

it('only the member gets the shards, and without them its own section decides', () => {
  expect(commandLine(plan(`${FILE}shards: auto`), 0)).toContain('--shards auto');
  expect(commandLine(plan(`${FILE}shards: auto`), 1)).not.toContain('--shards');
  expect(commandLine(plan(`${FILE}consensus:\n  shards: 64`), 0)).not.toContain('--shards');
  expect(() => plan(`${FILE}shards: 3`)).toThrow('expected a power of two');
});

it('a later member joins the running cluster', () => {
  expect(commandLine(plan(`${FILE}members: 4\njoin: true`, '--host', 'm4'), 0)).toMatch(
    /consensus-4=m4:2380 .*--initial-cluster-state existing/,
  );
});

it('IPv6 addresses match in any spelling, and get brackets', () => {
  const host = plan(FILE, '--hosts', '[fd00::1],fd00:0::2', '--host', 'fd00::2');
  expect(commandLine(host, 1)).toMatch(/--listen \[::\]:2500 .*--consensus \[fd00::1\]:2379,\[fd00::2\]:2379 /);
});

it.each([
  ['dataDir: /data', '--hosts is missing'],
  ['hosts: m2', '--data-dir is missing'],
  ['hosts: m2\ndataDir: /data', '--certs-dir is missing'],
  ['hosts: m1,m1', /host.yaml:1: hosts "m1,m1": m1 is listed twice/],
  ['hosts: m1:2379', /host.yaml:1: .* is not a host/],
  [`${FILE}insecureListen: true`, 'exclude each other'],
  [`${FILE}host: m9`, 'm9 is not among m1, m2, m3, m4'],
  [`${FILE}members: 5`, 'exceeds the 4 of --hosts'],
  [`${FILE}host: m4\nservices: consensus`, 'only the first 3 machines'],
  [`${FILE}services: [storage]`, /host.yaml:4: .*expected some of consensus/],
  [`${FILE}join: maybe`, /host.yaml:4: .*expected true or false/],
  [`${FILE}bind:`, /host.yaml:4: .*expected a text/],
  [`${FILE}weight: 2`, /host.yaml:4: unknown key "weight"/],
  [`${FILE}consensus: m1:2379`, /host.yaml:4: consensus is a section/],
  [`${FILE}storage-shard:\n  dataDir: /big`, /host.yaml:5: "synod host" sets dataDir itself/],
])('the file %j is refused', (file, message) => expect(() => plan(file)).toThrow(message));

it('a cluster of one machine has a place for scratch data, unless the operator names another', () => {
  const alone = FILE.replace('m1, m2, m3, m4', 'm2');
  expect(commandLine(plan(alone), 3)).toContain('--scratch /data/scratch');
  for (const file of [FILE, `${alone}mapreduce-master: { scratch: /shared }`])
    expect(commandLine(plan(file), 3)).not.toContain('--scratch');
});
