import { eventually, finished, type Finished, type RunOptions } from '@synod/harness';

/** Long timeouts, because the machine may be busy. Tests that expect a timeout pass shorter ones. */
const TIMEOUTS = ['--command-timeout=20s', '--dial-timeout=20s'];

/** Runs etcdctl with fixed endpoints and flags. Tests that need etcdctl must be defined with `whereInstalled('etcdctl', …)`. */
export class Etcdctl {
  constructor(
    private readonly endpoints: () => readonly string[],
    private readonly flags: readonly string[] = [],
  ) {}

  /** Returns a copy of this object that uses other endpoints. */
  at(...endpoints: string[]): Etcdctl {
    return new Etcdctl(() => endpoints, this.flags);
  }

  /** Returns an `Etcdctl` that passes extra flags, such as `--user`, to every command. */
  with(...flags: string[]): Etcdctl {
    return new Etcdctl(this.endpoints, [...this.flags, ...flags]);
  }

  /** Runs an etcdctl command. Does not throw if the command fails. */
  run(words: readonly string[], options: RunOptions = {}): Promise<Finished> {
    const flags = ['--endpoints', this.endpoints().join(), ...TIMEOUTS, ...this.flags];
    return finished('etcdctl', [...flags, ...words], { ...options, env: { ETCDCTL_API: '3', ...options.env } });
  }

  /**
   * Runs a command that may fail.
   * @returns the text on stdout and stderr
   */
  async output(...words: string[]): Promise<string> {
    return (await this.run(words)).output;
  }

  /**
   * Runs a command that must succeed.
   * @returns the output as text
   */
  async text(...words: string[]): Promise<string> {
    const { code, out, err } = await this.run(words);
    if (code !== 0) throw new Error(`etcdctl ${words.join(' ')}: ${err}`);
    return out.toString();
  }

  /**
   * Runs a command that must succeed.
   * @returns the lines of the output
   */
  async lines(...words: string[]): Promise<string[]> {
    return (await this.text(...words)).split('\n').filter((line) => line !== '');
  }

  async json(...words: string[]): Promise<Record<string, unknown>> {
    return JSON.parse(await this.text(...words, '-w', 'json')) as Record<string, unknown>;
  }

  /**
   * Runs a command that must fail.
   * @returns the error message
   */
  async refusal(...words: string[]): Promise<string> {
    const { code, output } = await this.run(words);
    expect([words, code]).not.toEqual([words, 0]);
    const [, error, canceled] = /Error: (.*)|canceled \((.*)\)/.exec(output) ?? [];
    return error ?? canceled ?? output;
  }

  /** Retries a command until it succeeds. The command may take effect more than once. */
  async persist(...words: string[]): Promise<string> {
    const done = await eventually(`etcdctl ${words.join(' ')} to succeed`, async () => {
      const { code, out } = await this.run(words);
      return code === 0 && out;
    });
    return done.toString();
  }

  /**
   * Waits until the cluster has a leader.
   * @returns the leader's endpoint and member id
   */
  async leading(): Promise<{ readonly endpoint: string; readonly id: string }> {
    return eventually('a leader', async () => {
      const [endpoint, id] = (await this.status()).find(([, , , , leads]) => leads === 'true') ?? [];
      return endpoint !== undefined && id !== undefined && { endpoint, id };
    });
  }

  /**
   * Transfers leadership to a follower with `etcdctl move-leader`, retrying on failure.
   * @returns the new leader's endpoint, plus etcdctl's actual and expected output
   */
  async moveLeader(): Promise<{ readonly endpoint: string; readonly said: string; readonly expected: string }> {
    return eventually('a leader that stays one until it is moved', async () => {
      const before = await this.status();
      const [from, to] = ['true', 'false'].map((leads) => before.find((row) => row[4] === leads));
      if (from === undefined || to === undefined) return undefined;
      const [[endpoint = '', id = ''], [target = '', targetId = '']] = [from, to];
      const said = await this.at(endpoint).output('move-leader', targetId);
      if (!said.startsWith('Leadership transferred')) return undefined;
      const next = await eventually(`${target} to lead, as ${endpoint} said, or another election`, async () => {
        const now = await this.status();
        if (now.some(([each, , , , leads]) => each === target && leads === 'true')) return 'it leads';
        return termOf(now) > termOf(before) + 1 && 'another election';
      });
      const expected = `Leadership transferred from ${id} to ${targetId}\n`;
      return next === 'it leads' && { endpoint: target, said, expected };
    });
  }

  /**
   * Runs `etcdctl endpoint status`.
   * @returns one row for each endpoint that answers. The first columns are: endpoint, member id, release, size of the store, leader (`true`
   * or `false`), learner (`true` or `false`), term.
   */
  async status(): Promise<string[][]> {
    return (await this.run(['endpoint', 'status'])).out
      .toString()
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => line.split(', '));
  }
}

/** Returns the highest election term that the members report. */
function termOf(rows: readonly string[][]): number {
  return Math.max(...rows.map((row) => Number(row[6])));
}
