import { DEFAULT_SETTINGS } from '@synod/engine';
import type { AcceptedJob } from '../job';
import { Admission, type Submission } from './admission';
import type { Bundles } from './bundles';
import type { ResourcePorts } from '../ports';

const JOB = {
  owner: '',
  input: { kind: 'store', prefix: '' },
  output: { kind: 'store', prefix: '' },
  settings: DEFAULT_SETTINGS,
} as AcceptedJob;

function withJobs(count: number): Admission {
  const admission = new Admission({} as ResourcePorts, { bytes: 0 } as Bundles, new AbortController().signal);
  for (let at = 0; at < count; at++) admission.inherit(`job-${at}`, JOB);
  return admission;
}

it('a submission beyond 2,000 unfinished jobs is refused', async () => {
  const submission: Submission<AcceptedJob> = {
    spec: JOB,
    bundle: undefined,
    owner: '',
    requestId: '',
    checkPath: () => Promise.resolve(),
  };
  await expect(withJobs(2_000).admit('late', submission, () => Promise.resolve())).rejects.toMatchObject({
    kind: 'overloaded',
  });
});

it('a job gets no room in the journal until the job that fills it has ended', () => {
  const admission = withJobs(2);
  admission.reserve('job-0', 256 << 20);
  expect(() => admission.reserve('job-1', 1)).toThrow(expect.objectContaining({ kind: 'overloaded' }) as Error);
  admission.release('job-0');
  admission.reserve('job-1', 1);
});
