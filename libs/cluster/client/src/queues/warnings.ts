import type { QueuePorts } from './ports';

const ERROR_LENGTH_MAX = 2_000;
/** Shortest time between two warnings of one kind. */
const QUIET_US = 60_000_000;

/** Warnings about one queue, for an application that does not listen to its errors. Texts are quoted, because they reach a terminal. */
export class Warnings {
  private readonly lastUs = { error: -Infinity, dead: -Infinity };

  constructor(
    private readonly ports: QueuePorts,
    private readonly queue: string,
  ) {}

  error(error: unknown): void {
    this.warn('error', `trying again after ${firstLine(describe(error))}`);
  }

  deadLetter(id: string, error: string): void {
    this.warn('dead', `message ${JSON.stringify(id)} is a dead letter after ${firstLine(error)}`);
  }

  private warn(kind: keyof Warnings['lastUs'], text: string): void {
    const nowUs = this.ports.clock.monotonicUs();
    if (nowUs - this.lastUs[kind] < QUIET_US) return;
    this.lastUs[kind] = nowUs;
    this.ports.warn(`queue ${JSON.stringify(this.queue)}: ${text}`);
  }
}

/** Returns the text of anything that a handler may throw. */
export function describe(error: unknown): string {
  try {
    if (typeof error !== 'object' || error === null) return String(error).slice(0, ERROR_LENGTH_MAX);
    const { name = 'Error', message, stack } = error as Partial<Error>;
    if (typeof message !== 'string') return JSON.stringify(error).slice(0, ERROR_LENGTH_MAX);
    return (stack?.includes(message) === true ? stack : `${name}: ${message}`).slice(0, ERROR_LENGTH_MAX);
  } catch {
    return 'the handler threw a value that has no text';
  }
}

function firstLine(text: string): string {
  return JSON.stringify(text.split('\n', 1)[0]);
}
