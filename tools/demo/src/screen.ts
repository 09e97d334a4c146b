import type { WriteStream } from 'node:tty';
import { SingleBar } from 'cli-progress';
import { createColors } from 'picocolors';

const BAR_WIDTH = 20;

/** Progress of a long operation, as shown in the progress bar. */
export interface Progress {
  readonly done: number;
  readonly total: number;
  readonly text: string;
}

/** Prints lines of text. On a terminal, uses colours and shows a progress bar below the text. `NO_COLOR` turns the colours off. */
export class Screen {
  readonly colors: ReturnType<typeof createColors>;
  private live: SingleBar | undefined;
  private closed = false;

  constructor(private readonly stream: WriteStream) {
    // `isTTY` is undefined for a file or a pipe. With undefined, picocolors would look at standard output instead.
    this.colors = createColors(Boolean(stream.isTTY) && stream.hasColors());
  }

  print(text: string): void {
    if (this.closed) return;
    this.live?.stop();
    this.stream.write(`${text}\n`);
    this.live?.start(1, 0);
  }

  /** Shows a progress bar until `work` settles. Polls `progress` ten times a second. */
  async during<T>(work: Promise<T>, progress: () => Progress): Promise<T> {
    if (this.closed) return work;
    const format = (): string => {
      const { done, total, text } = progress();
      const filled = Math.round((BAR_WIDTH * Math.min(done, total)) / Math.max(total, 1));
      return `  ${this.colors.cyan('█'.repeat(filled).padEnd(BAR_WIDTH, '░'))} ${text}`;
    };
    this.live = new SingleBar({ format, stream: this.stream, hideCursor: true, clearOnComplete: true });
    this.live.start(1, 0);
    try {
      return await work;
    } finally {
      this.live?.stop();
      this.live = undefined;
    }
  }

  /** Removes the progress line from the terminal and suppresses all further output. */
  close(): void {
    this.live?.stop();
    this.live = undefined;
    this.closed = true;
  }
}
