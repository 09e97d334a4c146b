import type { Timers } from '@synod/runtime';
import { readableText } from '@synod/service-kit';

/** Time for which elections are collected. A node that starts or takes over wins many shards at once. */
export const ELECTIONS_US = 300_000;
/** Number of groups that one line names. */
const NAMED_GROUPS_MAX = 6;

/** Fields of a line of a node's log. */
type LogLine = Readonly<Record<string, unknown>>;

/** Consecutive elections that one node has won, or consecutive leaderships that it has lost. */
interface Elections {
  readonly node: string;
  readonly verb: 'leads' | 'no longer leads';
  readonly groups: string[];
}

/** Picks the elections and the traced steps from the logs of nodes, and prints them as plain lines. */
export class Narrator {
  private pending: Elections[] = [];
  private isSilent = false;

  constructor(
    private readonly timers: Pick<Timers, 'after'>,
    private readonly print: (line: string) => void,
  ) {}

  /** Takes one line of a node's output. Ignores lines that are not JSON, such as a stack trace. */
  read(node: string, text: string): void {
    const line = parsed(text);
    if (line['event'] === 'elected') this.collect(node, 'leads', line);
    else if (line['event'] === 'deposed') this.collect(node, 'no longer leads', line);
    else if (line['traceId'] !== undefined && line['step'] !== undefined) this.say(stepText(node, line));
  }

  /** Prints a line, after the elections that preceded it. */
  say(text: string): void {
    this.flush();
    this.write(text);
  }

  /** Prints nothing more. Every leader steps down when its cluster stops, which is no news. */
  silence(): void {
    this.isSilent = true;
  }

  private collect(node: string, verb: Elections['verb'], line: LogLine): void {
    if (this.pending.length === 0) this.timers.after(ELECTIONS_US, () => this.flush());
    const last = this.pending.findLast((each) => each.node === node);
    if (last?.verb === verb) last.groups.push(groupText(line));
    else this.pending.push({ node, verb, groups: [groupText(line)] });
  }

  private flush(): void {
    for (const { node, verb, groups } of this.pending.splice(0)) {
      const more = groups.length > NAMED_GROUPS_MAX ? ` and ${groups.length - NAMED_GROUPS_MAX} more` : '';
      this.write(`${node} ${verb} ${groups.slice(0, NAMED_GROUPS_MAX).join(', ')}${more}`);
    }
  }

  private write(text: string): void {
    // A trace id comes from a caller, and must not start a line of its own.
    if (!this.isSilent) this.print(`${readableText(Buffer.from(text), '\\')}\n`);
  }
}

/** Names the subject of an election. A master's line has an epoch, and no Paxos group. */
function groupText({ group, ballot, epoch }: LogLine): string {
  if (typeof group !== 'string') return `the masters (epoch ${String(epoch)})`;
  return typeof ballot === 'string' ? `${group} (ballot ${ballot})` : group;
}

function stepText(node: string, { traceId, message, durationMs }: LogLine): string {
  const duration = typeof durationMs === 'number' ? ` (${Number(durationMs.toFixed(1))} ms)` : '';
  return `${node} [${String(traceId)}] ${String(message)}${duration}`;
}

function parsed(text: string): LogLine {
  try {
    return text.startsWith('{') ? (JSON.parse(text) as LogLine) : {};
  } catch {
    return {};
  }
}
