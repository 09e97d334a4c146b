import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { finished, LoggedProcess, WORKSPACE } from '@synod/harness';

const GUIDE = readFileSync(path.join(WORKSPACE, 'docs/start/guide.md'), 'utf8');
/** Versions of the packages that the guide installs. */
const PINNED = 'zod@4.7.4 @types/node@26.6.13';
/** Output for which a reader waits after starting a command that keeps running. */
const READY = { 'synod up': '"ready":true', 'server.ts': 'listening', 'backup follow': 'is current to' };

/**
 * Follows docs/start/guide.md in an empty folder: saves each file, runs each command, and compares its output with the comment `prints`.
 * A machine is a folder and a loopback address, so `scp` becomes a local copy.
 */
export class GuideReader {
  /** Sections with code that were not followed yet, by heading. */
  readonly unread = new Map(
    GUIDE.split(/^## /m)
      .filter((section) => section.includes('```'))
      .map((section) => [section.slice(0, section.indexOf('\n')), section]),
  );
  readonly files: string[] = [];
  private readonly running = new Map<string, LoggedProcess>();
  /** Shell commands that restore the variables of the reader's terminal. */
  private variables: string;

  constructor(
    private readonly folder: string,
    private readonly ports: { readonly base: number; readonly web: number },
  ) {
    this.variables = `export PATH="${folder}/node_modules/.bin:$PATH" TMPDIR="${folder}" SYNOD_ENDPOINTS=127.0.0.1:${ports.base}`;
  }

  async follow(...headings: readonly string[]): Promise<void> {
    for (const heading of headings) {
      const section = this.unread.get(heading);
      if (section === undefined) throw new Error(`docs/start/guide.md has no code below "${heading}"`);
      this.unread.delete(heading);
      for (const [, language, code = ''] of section.matchAll(/^```(\w+)\n(.*?)\n```$/gms)) {
        if (language === 'ts') this.save(code);
        else for (const line of code.split('\n')) await this.type(line);
      }
    }
  }

  /** Returns the running process whose line in the guide contains a text. */
  process(text: string): LoggedProcess {
    const [, found] = [...this.running].find(([line]) => line.includes(text)) ?? [];
    if (found === undefined) throw new Error(`nothing runs with "${text}"`);
    return found;
  }

  /** Stops all processes, the newest first. */
  async stop(): Promise<void> {
    for (const each of [...this.running.values()].reverse()) await each.end('SIGTERM');
    this.running.clear();
  }

  /** Runs a command in the reader's terminal, and returns its output. */
  async run(command: string): Promise<string> {
    const scp = 'scp() { mkdir -p ${3%:*} && cp -r $2 ${3%:*}/${3#*:}; }';
    const { code, output } = await finished('sh', ['-ec', [this.variables, scp, command].join('\n')], {
      cwd: this.folder,
    });
    if (code !== 0) throw new Error(`${command} ended with ${code}: ${output}`);
    return output;
  }

  private save(code: string): void {
    const file = path.join(this.folder, /^\/\/ (\S+)/.exec(code)?.[1] ?? '');
    writeFileSync(file, this.adapted(code));
    this.files.push(file);
  }

  private async type(line: string): Promise<void> {
    const [command = '', comment = ''] = this.adapted(line).split(' # ');
    if (comment.startsWith('keeps running')) await this.start(line, command, comment.split(' on ')[1]);
    else if (command.startsWith('export ')) this.variables += `\n${await this.run(`echo ${command}`)}`;
    else {
      const output = await this.run(command);
      if (!output.includes(comment.replace(/^prints /, ''))) throw new Error(`${line}\nprinted instead: ${output}`);
    }
  }

  private async start(line: string, command: string, machine = ''): Promise<void> {
    const folder = path.join(this.folder, machine);
    mkdirSync(folder, { recursive: true });
    const script = `${this.variables}\nexec ${command} ${machine && `--bind ${machine}`}`;
    const started = new LoggedProcess(line, { interpreter: 'sh', program: '-ec', flags: [script], folder });
    this.running.set(line, started);
    for (const [text, ready] of Object.entries(READY)) if (line.includes(text)) await started.logged(ready);
  }

  private adapted(text: string): string {
    const { base, web } = this.ports;
    return text
      .replaceAll(/\bm(\d)\b/g, '127.0.0.1$1')
      .replaceAll(/\b(2379|8080)\b/g, (port) => String(port === '2379' ? base : web))
      .replace(/synod (up|host)/, `$& --port-base ${base}`)
      .replace('npx ', '')
      .replace('npm install', 'NODE_EXTRA_CA_CERTS=$NPM_EXTRA_CA_CERTS $& --no-audit --prefer-offline')
      .replace('zod @types/node', PINNED);
  }
}
