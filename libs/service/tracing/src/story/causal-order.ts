import type { traceV1 } from '@synod/messages';

/** Step with the node that has recorded it, and the steps that it has caused. */
export interface Branch {
  readonly node: string;
  readonly step: traceV1.RecordedStep__Output;
  children: Branch[];
}

/**
 * Returns the steps as trees, with each step below its cause. A step whose cause is missing becomes a root. Invariant `ordered-by-cause`:
 * clocks decide only between steps that different processes have begun independently.
 */
export function causalOrder(branches: readonly Branch[]): Branch[] {
  const byId = new Map(branches.map((branch) => [branch.step.id, branch]));
  const roots: Branch[] = [];
  for (const branch of branches) (byId.get(branch.step.parentId)?.children ?? roots).push(branch);
  for (const branch of branches) branch.children = merged(branch.children, ({ step }) => step.id);
  // The requests of one client name their causes, whose numbers give the order in which the client sent them.
  return merged(roots, ({ step }) => step.parentId || step.id);
}

/** Sorts the steps of each process by their numbers, and merges the processes by their clocks. */
function merged(branches: readonly Branch[], idOf: (branch: Branch) => string): Branch[] {
  const numberOf = (branch: Branch): number => Number(idOf(branch).split('.')[1]);
  const byProcess = new Map<string, Branch[]>();
  for (const branch of branches.toSorted((a, b) => numberOf(a) - numberOf(b))) {
    const [process = ''] = idOf(branch).split('.');
    if (!byProcess.get(process)?.push(branch)) byProcess.set(process, [branch]);
  }
  // A step counts as no earlier than the step before it, so the stable sort keeps the order within each process.
  const timed = [...byProcess.values()].flatMap((own) => {
    let timeMs = -Infinity;
    return own.map((branch) => ({ branch, timeMs: (timeMs = Math.max(timeMs, branch.step.startMs)) }));
  });
  return timed.sort((a, b) => a.timeMs - b.timeMs).map(({ branch }) => branch);
}
