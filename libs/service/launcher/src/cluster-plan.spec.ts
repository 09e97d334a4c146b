import { type ClusterPlan, fixedPorts, flagsOf, planCluster, SINGLE_SHAPE } from './cluster-plan';

const PLAN = planCluster(SINGLE_SHAPE, fixedPorts(2379));
const flagsIn = (plan: ClusterPlan): string[] => plan.processes.map((each) => flagsOf(plan, each, 'data').join(' '));

it.each([
  ['0.0.0.0', '--listen 0.0.0.0:2379 --advertise 127.0.0.1:2379 --insecure-listen'],
  ['::', '--listen [::]:2379 --advertise 127.0.0.1:2379 --insecure-listen'],
  ['10.0.0.5', '--listen 127.0.0.1:2379,10.0.0.5:2379 --advertise 127.0.0.1:2379 --insecure-listen'],
  ['127.0.0.2', '--listen 127.0.0.1:2379,127.0.0.2:2379 --advertise 127.0.0.1:2379'],
  ['127.0.0.1', '--listen 127.0.0.1:2379'],
])('a plan bound to %s changes only the client port of the members', (bind, flags) => {
  const [member = '', ...others] = flagsIn(PLAN);
  expect(flagsIn({ ...PLAN, bind })).toEqual([member.replace('--listen 127.0.0.1:2379', flags), ...others]);
});

it('a secure plan is bound without --insecure-listen', () => {
  const [member] = flagsIn({ ...PLAN, bind: '0.0.0.0', security: { certsDir: 'certs', jobFolders: [] } });
  expect(member).toContain('--listen 0.0.0.0:2379 --advertise 127.0.0.1:2379 --http-listen');
});

it('the masters of a cluster on loopback share a scratch folder beside their data folders', () => {
  const withScratch = (plan: ClusterPlan): string[] =>
    plan.processes.flatMap((each) => /--scratch (.*)/.exec(flagsOf(plan, each, `/d/${each.id}`).join(' '))?.[1] ?? []);
  expect([withScratch(PLAN), withScratch({ ...PLAN, scratch: 's3://b/s' })]).toEqual([['/d/scratch'], ['s3://b/s']]);
});
