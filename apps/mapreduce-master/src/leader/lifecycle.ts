// Every submission passes the same five steps. Its body is a job, which the scheduler runs, or a graph, which the machine of pipelines runs.
//   1. admit     checks it, and reserves its outputs and its room in the journal (admission.ts)
//   2. journal   grants its token; the body's machine writes the first entry, and then reports `accepted`
//   3. release   stops the master's work, lets the body clean up, and revokes the token
//   4. end       frees the reservations, and keeps the program for a retry
//   5. evict     forgets the program, once the history has dropped the submission
import type { Guard } from '@synod/access';
import { invariant } from '@synod/invariant';
import type { JobId, JobOutcome } from '@synod/mapreduce';
import type { SynodError } from '@synod/runtime';
import type { Program } from '../job';
import type { Term } from '../leadership/term';
import type { Plan } from '../planning/job-plan';
import { Admission } from './admission';
import { Bundles } from './bundles';
import type { ResourcePorts } from '../ports';
import { JobTokens } from './job-tokens';
import { type Accepted, Run } from './run';

type Outcome = Pick<JobOutcome, 'kind'> | undefined;

/** Jobs, stages and pipelines of one term, from their admission to their eviction. */
export class Lifecycle {
  readonly running = new Map<JobId, Run>();
  readonly bundles: Bundles;
  readonly admission: Admission;
  private readonly tokens: JobTokens;
  /** Programs of the failed and cancelled submissions in the history. */
  private readonly retryable = new Map<JobId, Program>();

  /** @param cancel called if a run has lost its rights */
  constructor(
    private readonly ports: ResourcePorts & { readonly guard: Guard },
    private readonly term: Term,
    entries: ReadonlyMap<string, string>,
    cancel: (id: JobId, reason: string) => void,
  ) {
    this.bundles = new Bundles(term.journal, entries);
    this.admission = new Admission(ports, this.bundles, term.ended);
    this.tokens = new JobTokens(ports, term, cancel);
  }

  /** Begins an admitted run. The caller then submits it to its machine. */
  begin<Spec extends Accepted>(id: JobId, spec: Spec): Run<Spec> {
    this.tokens.grant(id, spec);
    return this.track(id, spec);
  }

  /** Takes over from a previous leader. Returns undefined for a submission that has ended. */
  inherit<Spec extends Accepted>(id: JobId, spec: Spec, outcome: Outcome, plan?: Plan): Run<Spec> | undefined {
    if (outcome !== undefined) {
      this.keepForRetry(id, spec, outcome);
      return undefined;
    }
    this.admission.inherit(id, spec, plan);
    this.tokens.watch(id, spec);
    return this.track(id, spec);
  }

  /** Removes the programs and tokens that the previous leader has left without an owner. All must have been inherited. */
  removeOrphans(): Promise<void> {
    this.collectBundles();
    return this.tokens.revokeOrphans();
  }

  accept(id: JobId): void {
    const { spec, accepted } = this.run(id);
    this.tokens.watch(id, spec);
    accepted.resolve();
  }

  /** @param cleanUp work of the body, which may still use the token */
  async release<T>(id: JobId, cleanUp: () => Promise<T>): Promise<T> {
    const run = this.run(id);
    run.abandon();
    const result = await cleanUp();
    await this.tokens.revoke(id, run.spec);
    return result;
  }

  end(id: JobId, outcome: Outcome, traceId?: string): void {
    const { spec, over } = this.run(id);
    this.ports.log.info('a job ended', { job: id, outcome: outcome?.kind, traceId });
    this.running.delete(id);
    this.admission.release(id);
    this.keepForRetry(id, spec, outcome);
    this.collectBundles();
    over.abort();
  }

  evict(id: JobId): void {
    this.retryable.delete(id);
  }

  /** Leaves all runs to the next leader. @param unknown error for the clients that wait for their submissions */
  stop(unknown: SynodError): void {
    for (const run of this.running.values()) {
      run.abandon();
      run.accepted.reject(unknown);
      run.over.abort();
    }
  }

  private track<Spec extends Accepted>(id: JobId, spec: Spec): Run<Spec> {
    const run = new Run(this.ports, id, spec, this.term.ended);
    this.running.set(id, run);
    return run;
  }

  private run(id: JobId): Run {
    const run = this.running.get(id);
    invariant(run !== undefined, 'effects-name-running-jobs', () => id);
    return run;
  }

  private keepForRetry(id: JobId, { program, parent }: Accepted, outcome: Outcome): void {
    if (outcome?.kind !== 'succeeded' && parent === undefined) this.retryable.set(id, program);
  }

  private collectBundles(): void {
    const programs = this.running.values().map(({ spec }) => spec.program);
    this.bundles.collect(programs, this.retryable.values());
  }
}
