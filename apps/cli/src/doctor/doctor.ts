import { UsageError } from '@synod/service-kit';
import type { Command } from 'commander';
import { addressesOf, loadPlan } from '@synod/launcher';
import { openPrivate, RELEASE } from '@synod/runtime';
import { DEFAULT_FOLDER } from '../foreground';
import { namedTarget, type Target } from '../session';
import { show, viewCommand, type ViewOptions } from '../store/admin-api';
import { localPlan } from '../local-nodes';
import { countText } from '../units';
import { collect } from './collect';
import { diagnosisOf, diagnosisText } from './diagnosis';
import type { Facts } from './facts';
import type { LocalCluster } from './local-cluster';
import { redacted, secretsIn } from './redaction';

interface DoctorOptions extends ViewOptions {
  readonly data?: string;
  readonly report?: string;
}

const HELP = `
The doctor changes no data. Warnings give exit code 0. A complete examination needs a certificate
with the role root. With --json, each finding has the name of its rule.

Outside "synod up", it notices dead coordinators, masters and workers only when none is left. It
tells machines apart by the hosts that nodes advertise, so it cannot see that two containers share
one. It examines queues only while all storage nodes are ready.

It warns of a clock that is 3 s off. A short stall causes a few refused requests, so it reports an
overload only from 100 refusals on, or if they last for 5 s.

Examples:
  synod doctor
  synod doctor --endpoints m1:2379,m2:2379,m3:2379 --report report.json`;

export function doctorCommand(): Command {
  return viewCommand('doctor', 'Examine every node, and say what is wrong and what to do. Exit with 1 after a problem.')
    .summary('Say what is wrong with a cluster, and what to do.')
    .option('--report <file>', 'save status, settings, metrics and recent logs without secrets; - for standard output')
    .option(
      '--data <folder>',
      `examine the cluster of "synod up" in this folder (default: ${DEFAULT_FOLDER}, if it fits)`,
    )
    .addHelpText('after', HELP)
    .action(doctor);
}

async function doctor(options: DoctorOptions): Promise<void> {
  const { target, local } = await patientOf(options);
  if (process.stderr.isTTY) process.stderr.write('Examining the cluster …\n\n');
  const facts = await collect(target, local);
  const { credentials } = target;
  const own = credentials === undefined ? [] : ['token' in credentials ? credentials.token : credentials.password];
  const secrets = [...own, ...secretsIn(process.env)];
  const found = diagnosisOf(facts);
  const diagnosis = redacted(found, secrets);
  const { report } = options;
  if (report !== '-') show(options, diagnosis, diagnosisText(diagnosis, process.stdout));
  if (report !== undefined) {
    const doctor = { release: RELEASE, node: process.version, platform: `${process.platform}-${process.arch}` };
    // A report names only the callers and the data that a finding is about.
    const saved: Facts = { ...facts, callers: undefined };
    await save(report, { ...diagnosis, doctor, endpoints: target.endpoints, facts: redacted(saved, secrets) });
  }
  const problems = found.findings.filter(({ severity }) => severity === 'problem').length;
  if (problems === 0) return;
  const hint = report === undefined ? '; --report FILE saves the details for a bug report' : '';
  throw new Error(`found ${countText(problems, 'problem')}${hint}`);
}

/** Returns the cluster to examine, with its folder if `synod up` runs it on this machine. */
async function patientOf(options: DoctorOptions): Promise<{ target: Target; local: LocalCluster | undefined }> {
  const { data: folder } = options;
  if (folder === undefined) {
    const target = await namedTarget(options);
    // A forwarded port may have the number of a local cluster that is stopped.
    const plan = target.tunnel === true ? undefined : await localPlan(DEFAULT_FOLDER, target.endpoints);
    return { target, local: plan && { folder: DEFAULT_FOLDER, plan } };
  }
  const plan = await loadPlan(folder);
  if (plan === undefined) throw new UsageError(`${folder} has no cluster.json; give the --data of "synod up"`);
  const target = await namedTarget({
    endpoints: addressesOf(plan, 'consensus').join(','),
    ...(plan.security && { certsDir: plan.security.certsDir }),
    ...options,
  });
  return { target, local: { folder, plan } };
}

async function save(file: string, report: object): Promise<void> {
  const text = `${JSON.stringify(report, undefined, 1)}\n`;
  if (file === '-') {
    process.stdout.write(text);
    return;
  }
  try {
    const handle = await openPrivate(file);
    await handle.writeFile(text).finally(() => handle.close());
  } catch (cause) {
    throw new Error(`the report cannot be written: ${(cause as Error).message}`, { cause });
  }
  process.stderr.write(
    `Saved the report in ${file}. Its logs may name hosts, users and keys: read it before you share it.\n`,
  );
}
