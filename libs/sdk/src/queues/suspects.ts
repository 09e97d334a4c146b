/**
 * Part of a message in the crashes of processes. A `suspect` was running when its worker fell silent. A `last-chance` message is a suspect
 * with one attempt left.
 */
export type Suspicion = 'none' | 'suspect' | 'last-chance';

/**
 * Suspects that run in one process, over all its queues and connections. A message at its last chance runs beside no other suspect, so a
 * message that kills the process does not take it to the dead letters.
 */
export class Suspects {
  private readonly running = { suspect: 0, 'last-chance': 0 };
  private readonly listeners = new Set<() => void>();

  admits(suspicion: Suspicion): boolean {
    if (suspicion === 'none') return true;
    return this.running['last-chance'] === 0 && (suspicion === 'suspect' || this.running.suspect === 0);
  }

  enter(suspicion: Suspicion): void {
    if (suspicion !== 'none') this.running[suspicion]++;
  }

  leave(suspicion: Suspicion): void {
    if (suspicion === 'none') return;
    this.running[suspicion]--;
    for (const listener of this.listeners) listener();
  }

  /** Calls `listener` whenever a suspect has ended. Returns a function that removes the listener. */
  onLeave(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }
}
