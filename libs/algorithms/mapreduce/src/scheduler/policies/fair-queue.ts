/** Use of the cluster by one job, or by all jobs of one user. */
interface Usage {
  readonly runningCount: number;
  /** Counter of the latest assigned attempt; 0 before the first. */
  readonly lastTurn: number;
}

/**
 * Chooses the job for a free slot: first the user, then the job of that user, each time by the fewest running attempts. Equals take turns,
 * so a small job passes a large job even on a single slot.
 * @param candidates jobs that have a task to start, oldest first
 * @param all all running jobs, because jobs without waiting tasks also count against their user
 */
export function nextInTurn<J extends Usage & { readonly owner: string }>(
  candidates: Iterable<J>,
  all: Iterable<J>,
): J | undefined {
  const users = new Map<string, { runningCount: number; lastTurn: number }>();
  for (const { owner, runningCount, lastTurn } of all) {
    const user = users.get(owner) ?? { runningCount: 0, lastTurn: 0 };
    user.runningCount += runningCount;
    user.lastTurn = Math.max(user.lastTurn, lastTurn);
    users.set(owner, user);
  }
  const userOf = (job: J): Usage => users.get(job.owner) ?? job;
  let best: J | undefined;
  for (const job of candidates) {
    if (best === undefined || (compare(userOf(job), userOf(best)) || compare(job, best)) < 0) best = job;
  }
  return best;
}

function compare(a: Usage, b: Usage): number {
  return a.runningCount - b.runningCount || a.lastTurn - b.lastTurn;
}
