/** Minimum number of commands for a packed value. For fewer commands, a plain array is cheaper. */
const PACKED_COMMANDS_MIN = 8;

/**
 * List of commands that share one buffer. This reduces garbage-collection work, because the commands need no separate long-lived objects.
 * Packing does not affect the format of messages or log records.
 */
export class PackedValue implements Iterable<Uint8Array> {
  /** Number of commands. */
  readonly length: number;
  /** Total size of the commands, in bytes. */
  readonly commandBytes: number = 0;

  /** @param bounds start and end offset of each command in `bytes` */
  constructor(
    private readonly bytes: Uint8Array,
    private readonly bounds: readonly number[],
  ) {
    this.length = bounds.length / 2;
    for (let at = 0; at < bounds.length; at += 2) this.commandBytes += (bounds[at + 1] ?? 0) - (bounds[at] ?? 0);
  }

  at(index: number): Uint8Array | undefined {
    return index < this.length ? this.command(index) : undefined;
  }

  /** Returns views of the commands from index `first` on. */
  slice(first = 0): Uint8Array[] {
    const commands: Uint8Array[] = [];
    const { bytes, bounds } = this;
    for (let at = 2 * first; at < bounds.length; at += 2) commands.push(bytes.subarray(bounds[at], bounds[at + 1]));
    return commands;
  }

  forEach(visit: (command: Uint8Array) => void): void {
    const { bytes, bounds } = this;
    for (let at = 0; at < bounds.length; at += 2) visit(bytes.subarray(bounds[at], bounds[at + 1]));
  }

  *[Symbol.iterator](): Iterator<Uint8Array> {
    for (let index = 0; index < this.length; index++) yield this.command(index);
  }

  private command(index: number): Uint8Array {
    return this.bytes.subarray(this.bounds[2 * index], this.bounds[2 * index + 1]);
  }
}

/** Builds a Paxos value from a list of commands. If the list is long, its commands are copied into a single buffer. */
export function packed(commands: readonly Uint8Array[]): readonly Uint8Array[] | PackedValue {
  if (commands.length < PACKED_COMMANDS_MIN) return commands;
  const bytes = Buffer.allocUnsafe(commands.reduce((sum, { length }) => sum + length, 0));
  const bounds: number[] = [];
  let end = 0;
  for (const command of commands) {
    bytes.set(command, end);
    bounds.push(end, (end += command.length));
  }
  return new PackedValue(bytes, bounds);
}

/**
 * Builds a Paxos value from commands that already share a buffer, without copying them.
 * @param bounds start and end offset of each command in `bytes`
 */
export function valueWithin(bytes: Uint8Array, bounds: readonly number[]): readonly Uint8Array[] | PackedValue {
  const value = new PackedValue(bytes, bounds);
  return value.length < PACKED_COMMANDS_MIN ? value.slice() : value;
}
