/**
 * Stages in which a node stops, in this order:
 * - `resign`: leave the registry and hand over leadership. The node still answers.
 * - `clients`: accept no more requests, and finish those in progress.
 * - `work`: stop the service's own work. Peers and the coordination service can still be reached.
 * - `connections`: close the other servers and all connections.
 * - `storage`: close the files in the data folder.
 * - `process`: unlock the data folder, and export the last spans.
 */
const STAGES = ['resign', 'clients', 'work', 'connections', 'storage', 'process'] as const;
export type Stage = (typeof STAGES)[number];

export type StopStep = () => void | Promise<void>;

/** Steps that stop a node. Within a stage, the step that was added last runs first, because later parts use earlier ones. */
export class Shutdown {
  private readonly steps: { readonly stage: Stage; readonly run: StopStep }[] = [];
  private running: Promise<void> | undefined;

  get hasBegun(): boolean {
    return this.running !== undefined;
  }

  add(stage: Stage, run: StopStep): void {
    this.steps.unshift({ stage, run });
  }

  /** Runs each step once, also after another step has failed. Rejects with the first error. */
  run(): Promise<void> {
    // The first step must already see `hasBegun`.
    return (this.running ??= Promise.resolve().then(() => this.runSteps()));
  }

  private async runSteps(): Promise<void> {
    const errors: unknown[] = [];
    for (const { run } of STAGES.flatMap((stage) => this.steps.filter((step) => step.stage === stage))) {
      try {
        await run();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }
}
