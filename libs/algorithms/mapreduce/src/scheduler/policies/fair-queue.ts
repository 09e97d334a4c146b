/** Cluster usage of one job, or of all jobs of one user. */
interface Usage {
  readonly runningCount: number;
  /** Sequence number of the latest attempt assigned to this job or user; 0 if none was assigned yet. */
  readonly lastTurn: number;
}

/**
 * Chooses the job that gets a free slot. First picks the user with the fewest running attempts, and then that user's job with the fewest
 * running attempts. Ties are broken round-robin, so a small job need not wait for a large one, even if there is only one slot.
 * @param candidates jobs that have a task to start, oldest first
 * @param all all running jobs, for counting the attempts of each user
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
