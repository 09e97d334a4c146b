import type { Timers } from '@synod/runtime';
import type { FencedWriter } from '../journal/fenced-writer';
import { FileJournal } from '../journal/file-journal';
import type { Journal } from '../journal/journal';
import { sharedController } from '../waiting';

/** Period during which one master is the leader. */
export interface Term {
  /** Number of the term. Higher than the number of every earlier term. */
  readonly epoch: number;
  readonly journal: Journal;
  /** Fenced writer that the journal uses; absent without a cluster. */
  readonly writer?: FencedWriter;
  /** Keys of the job tokens that earlier leaders have left; absent without a cluster. */
  readonly tokenKeys?: readonly Buffer[];
  /** Signal that aborts when this master stops leading. The signal can be late: another master may already have begun the next term. */
  readonly ended: AbortSignal;
  /**
   * Checks that no newer term had begun before this call.
   * @throws {SynodError} `unavailable`
   */
  confirm(): Promise<void>;
}

/** Callbacks that notify a master of leadership changes. */
export interface Candidate {
  /** Starts to lead. @param entries contents of the journal at the start of the term */
  lead(term: Term, entries: ReadonlyMap<string, string>): void;
  /** Called with the address of the other master that now leads; undefined if no other leader is known. */
  follow(address: string | undefined): void;
  /** Called when the stream to the followed leader opens, and when it has failed to open for a while. */
  leaderBecame(reach: 'reachable' | 'unreachable'): void;
  /** Whether any worker is connected to this master. */
  readonly hasWorkers: boolean;
}

/**
 * Makes a standalone master (one without a cluster) the leader. The journal is a local file. Each start of the master begins a new term.
 */
export async function leadAlone(
  candidate: Candidate,
  file: string,
  timers: Timers,
): Promise<{ stop(): Promise<void> }> {
  const journal = new FileJournal(file, timers);
  const entries = await journal.load();
  const epoch = Number(entries.get('epoch') ?? 0) + 1;
  journal.put('epoch', String(epoch));
  await journal.flush();
  const term = sharedController();
  candidate.lead({ epoch, journal, ended: term.signal, confirm: () => Promise.resolve() }, entries);
  return {
    stop: () => {
      term.abort();
      return journal.flush();
    },
  };
}
