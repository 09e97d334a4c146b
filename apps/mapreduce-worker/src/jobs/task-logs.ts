import type { AttemptId, JobId } from '@synod/mapreduce';

/** Memory limits for console output. The limit per job ensures that all logs of a job fit into one message to the master. */
export const LOG_LIMITS = { attemptBytes: 64 * 1024, jobBytes: 4 * 2 ** 20, totalBytes: 32 * 2 ** 20 };
/** Minimum size of an attempt's log buffer. Because total memory is limited, this minimum also limits the number of logs. */
const BUFFER_BYTES_MIN = 512;

interface JobLog {
  readonly attempts: Map<AttemptId, Tail>;
  heldBytes: number;
  /** Total size of the evicted logs, in bytes. */
  evictedBytes: number;
}

/**
 * Console output of task attempts, kept even after their jobs finish. When a size limit is reached, the oldest output is dropped first,
 * because the newest output is the most useful for diagnosing a failure.
 */
export class TaskLogs {
  /** Jobs in the order of their latest output. */
  private readonly jobs = new Map<JobId, JobLog>();
  private heldBytes = 0;

  append(id: JobId, attempt: AttemptId, text: string): void {
    const job = this.jobs.get(id) ?? { attempts: new Map<AttemptId, Tail>(), heldBytes: 0, evictedBytes: 0 };
    const tail = job.attempts.get(attempt) ?? new Tail();
    this.jobs.delete(id);
    this.jobs.set(id, job);
    job.attempts.delete(attempt);
    job.attempts.set(attempt, tail);
    const before = tail.heldBytes;
    tail.append(Buffer.from(text));
    this.charge(job, tail.heldBytes - before);
    this.evict(job);
  }

  /** Returns the logs of a job. The size of all evicted logs is added to the first log's count of dropped bytes. */
  read(id: JobId): { attempt: AttemptId; text: string; droppedBytes: number }[] {
    const job = this.jobs.get(id);
    if (job === undefined) return [];
    return [...job.attempts].map(([attempt, tail], index) => {
      const kept = tail.read();
      const droppedBytes = tail.writtenBytes - kept.length + (index === 0 ? job.evictedBytes : 0);
      return { attempt, text: kept.toString(), droppedBytes };
    });
  }

  private evict(grown: JobLog): void {
    for (const [attempt, tail] of grown.attempts) {
      if (grown.heldBytes <= LOG_LIMITS.jobBytes) break;
      grown.attempts.delete(attempt);
      grown.evictedBytes += tail.writtenBytes;
      this.charge(grown, -tail.heldBytes);
    }
    for (const [id, job] of this.jobs) {
      if (this.heldBytes <= LOG_LIMITS.totalBytes) break;
      this.jobs.delete(id);
      this.charge(job, -job.heldBytes);
    }
  }

  private charge(job: JobLog, bytes: number): void {
    job.heldBytes += bytes;
    this.heldBytes += bytes;
  }
}

/** Last bytes of one attempt's output, in a ring buffer that grows up to the limit. */
class Tail {
  writtenBytes = 0;
  private ring = Buffer.alloc(0);

  get heldBytes(): number {
    return this.ring.length;
  }

  append(bytes: Buffer): void {
    const needed = Math.min(this.writtenBytes + bytes.length, LOG_LIMITS.attemptBytes);
    if (needed > this.ring.length) {
      const larger = Buffer.alloc(Math.min(Math.max(2 * needed, BUFFER_BYTES_MIN), LOG_LIMITS.attemptBytes));
      this.ring.copy(larger);
      this.ring = larger;
    }
    for (let at = 0; at < bytes.length;) at += bytes.copy(this.ring, (this.writtenBytes + at) % this.ring.length, at);
    this.writtenBytes += bytes.length;
  }

  read(): Buffer {
    if (this.writtenBytes <= this.ring.length) return this.ring.subarray(0, this.writtenBytes);
    const oldest = this.writtenBytes % this.ring.length;
    const bytes = Buffer.concat([this.ring.subarray(oldest), this.ring.subarray(0, oldest)]);
    // Start at a whole line, if the tail has one.
    return bytes.subarray(bytes.subarray(0, -1).indexOf('\n') + 1);
  }
}
