import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { finished, freePortBase, LoggedProcess } from '@synod/harness';
import { type ClusterPlan, DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { addJsonRoutes } from '../../../apps/consensus/src/services/http/json-routes';

const SHAPE = ['--consensus', '1', '--storage', '3', '--coordinators', '1', '--workers', '1'];
const PAGES = ['/', '/metrics', '/healthz', '/readyz', '/health', '/version'];

/** JSON fields that appear only in some runs. */
const UNSTABLE = [
  /^json doctor \.(findings|hints|notChecked)\[\]/,
  /^json mr watch .*\.counters\./,
  /^json top \.highest\.cpu/,
  /^json trace \.steps\[\]\.attributes/,
  /\.mayBeMissing/,
];

/** Job that skips one record. */
const SKIPPING_JOB = `import { defineJob } from 'synod/jobs';
export default defineJob({
  onError: 'skip',
  map({ value, emit }) { if (value === 'bad') throw new Error('a bad line'); emit(value, 1); },
  reduce: 'sum',
});`;

/** Pipeline whose second stage reads the first. */
const PIPELINE = `import { definePipeline } from 'synod/jobs';
export default definePipeline(({ read }) => {
  read({ files: 'lines.txt', format: 'text' }).distinct().top(1, (line) => line).write({ folder: 'first', format: 'text' });
});`;

/** Export of a collection with a word index and an index with directions. */
const POSTS = [
  {
    $collection: {
      format: 3,
      key: ['id'],
      indexes: [
        { name: 'byText', fields: [], unique: false, words: ['title'] },
        { name: 'byRank', fields: ['pinned', 'at'], unique: false, descending: ['at'], nullsHigh: ['pinned'] },
      ],
    },
  },
  ...[1, 2, 3].map((id) => ({ id, title: 'tea', likes: id })),
];

/**
 * Runs a cluster from a built checkout, and returns the facts that scripts and monitoring can observe:
 *
 * - `json COMMAND .FIELD:TYPE` for each field of a command's JSON output
 * - `metric SERVICE NAME TYPE`, and `label SERVICE NAME LABEL`
 * - `route SERVICE PORT PATH` for each HTTP path that the service knows
 */
export async function observeCluster(checkout: string): Promise<Set<string>> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-surface-'));
  const program = path.join(checkout, 'dist/apps/cli/main.js');
  const portBase = await freePortBase((base) =>
    planCluster(DEFAULT_SHAPE, fixedPorts(base)).processes.flatMap(({ ports }) => Object.values({ ...ports })),
  );
  const flags = ['up', '--data', 'data', '--port-base', String(portBase), ...SHAPE];
  const up = new LoggedProcess('synod up', { program, flags, folder });
  try {
    const ready = JSON.parse(await up.logged('"ready":true')) as { console?: string };
    const { processes } = JSON.parse(readFileSync(path.join(folder, 'data/cluster.json'), 'utf8')) as ClusterPlan;
    const commands = new JsonCommands(program, folder, `127.0.0.1:${portBase}`);
    commands.add('up', ready);
    await commands.runOnCluster();
    const facts = commands.facts;
    for (const { service, ports } of processes) {
      const http = `http://127.0.0.1:${ports.http}`;
      facts.push(...metricFacts(service, await (await fetch(`${http}/metrics`)).text()));
      facts.push(...(await routeFacts(`${service} http`, http, PAGES)));
    }
    facts.push(
      ...(await routeFacts('consensus client', `http://127.0.0.1:${portBase}`, [...PAGES, ...gatewayPaths()])),
    );
    if (ready.console !== undefined) facts.push(...(await routeFacts('console http', ready.console, PAGES)));
    await up.end('SIGTERM');
    await commands.runOnFiles();
    return new Set(facts);
  } finally {
    await up.end('SIGTERM');
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Reports whether every run observes a fact. The others depend on timing, and stay out of the snapshot. */
export function isStable(fact: string): boolean {
  return !UNSTABLE.some((pattern) => pattern.test(fact));
}

/** Returns the facts of a snapshot that do not hold. Labels show only in samples, so a metric without a sample passes. */
export function brokenFacts(snapshot: readonly string[], observed: ReadonlySet<string>): string[] {
  const metricOf = (fact: string): string => fact.slice(0, fact.lastIndexOf(' '));
  const sampled = new Set([...observed].map(metricOf));
  return snapshot.filter((fact) => !observed.has(fact) && (!fact.startsWith('label ') || sampled.has(metricOf(fact))));
}

/** Runs the commands that print JSON, and collects their fields. A command that fails has no fields. */
class JsonCommands {
  readonly facts: string[] = [];

  constructor(
    private readonly program: string,
    private readonly folder: string,
    private readonly endpoint: string,
  ) {}

  add(command: string, value: unknown): void {
    this.facts.push(...fieldsOf(value, '').map((field) => `json ${command} ${field}`));
  }

  async runOnCluster(): Promise<void> {
    writeFileSync(path.join(this.folder, 'lines.txt'), 'good\nbad\n');
    writeFileSync(path.join(this.folder, 'skipping.js'), SKIPPING_JOB);
    await this.run('kv put', 'a b');
    await this.run('txn', '', 'put "x" "1"\nput "y" "2"\nput "z" "3"\nget "a"\n');
    await this.json('kv scan', 'a --json');
    const [{ jobId = '' } = {}] = await this.json('mr run', 'wordcount --input lines.txt --output words --json');
    const skipping = (await this.run('mr submit', 'skipping.js --input lines.txt --output kept')).trim();
    await this.json('mr watch', `${skipping} --json`);
    await this.json('mr skipped', `${skipping} --json`);
    await this.json('mr show', `${jobId} --json`);
    await this.run('role add', 'reader --allow-open-cluster');
    await this.run('role grant', 'reader --read a --write a --jobs --allow-open-cluster');
    await this.run('user add', 'ada --no-password --allow-open-cluster');
    await this.run('user grant', 'ada reader --allow-open-cluster');
    await Promise.all([this.runPipeline(), this.runOnNamespace(), this.trace()]);
    await this.json('status', '--check --json');
    const views = ['status', 'shards', 'node list', 'moves list', 'settings', 'upgrade status', 'doctor'];
    for (const view of [...views, 'member list', 'mr list', 'user list', 'role list']) await this.json(view, '--json');
    await this.watch();
    await this.run('snapshot save', 'snapshot');
  }

  async runOnFiles(): Promise<void> {
    await this.json('snapshot status', 'snapshot --json');
    await this.json('snapshot restore', 'snapshot --data restored --consensus 1');
    await this.json('backup save', 'backup --data-dir data/storage-shard-1 --data-dir data/storage-shard-2 --json');
    await this.run('certs create', '--certs-dir certs');
    await this.json('certs list', '--certs-dir certs --json');
  }

  private async runPipeline(): Promise<void> {
    writeFileSync(path.join(this.folder, 'pipeline.js'), PIPELINE);
    const [{ jobId = '' } = {}] = await this.json('mr run', 'pipeline.js --json');
    await this.json('mr show', `${jobId} --json`);
  }

  /** Gives a namespace a quota, a collection and a queue, and looks at them. Every query counts as slow, so that `top` lists one. */
  private async runOnNamespace(): Promise<void> {
    const inBlog = (args: string): string => `${args} --namespace blog --json`.trim();
    const posts = POSTS.map((line) => JSON.stringify(line)).join('\n');
    await this.run('settings', '--slow-query 0ms');
    await Promise.all([
      this.run('namespace quota', 'blog --size 1GiB'),
      this.run('collection import', 'posts --namespace blog', posts),
      this.run('queue enqueue', 'mail 1 --id first --namespace blog'),
    ]);
    await Promise.all([
      this.json('collection list', inBlog('')),
      this.json('collection find', inBlog('posts {"likes":{"$gt":0}} --limit 1')),
      this.json('collection find', inBlog('posts {"likes":1} --sort title --explain')),
      this.json('collection find', inBlog('posts {} --by title --sum likes --avg likes --min likes --max likes')),
    ]);
    await Promise.all([
      this.json('queue list', inBlog('')),
      this.json('queue get', inBlog('mail first')),
      this.json('locate', inBlog('a')),
      this.json('top', '--last hour --json'),
      this.json('usage', '--by index --json'),
      this.json('namespace list', '--json'),
      this.json('namespace quota', '--json'),
    ]);
  }

  private async trace(): Promise<void> {
    await this.put('t', { 'x-trace-id': 'surface' });
    await this.json('trace', 'surface --json');
  }

  /** Writes a coordination key. A failure shows as missing facts. */
  private async put(key: string, headers: Record<string, string> = {}): Promise<void> {
    const body = JSON.stringify({ key: Buffer.from(key).toString('base64') });
    await fetch(`http://${this.endpoint}/v3/kv/put`, { method: 'POST', headers, body }).catch(() => undefined);
  }

  /** Writes a key until `synod watch` prints a change, because the command does not say when it is ready. */
  private async watch(): Promise<void> {
    const watching = finished(process.execPath, [this.program, 'watch', 'w', '--json', '--endpoints', this.endpoint], {
      until: /\n/,
    });
    const timer = setInterval(() => void this.put('w'), 200);
    const { out } = await watching.finally(() => clearInterval(timer));
    this.parse('watch', out.toString());
  }

  private async json(command: string, args: string): Promise<{ jobId?: string }[]> {
    return this.parse(command, await this.run(command, args));
  }

  private parse(command: string, output: string): object[] {
    const values = output.match(/^[{[].*$/gm)?.map((line) => JSON.parse(line) as object) ?? [];
    for (const value of values) this.add(command, value);
    return values;
  }

  private async run(command: string, args: string, input = ''): Promise<string> {
    const words = `${command} ${args}`.trim().split(' ');
    const env = { SYNOD_ENDPOINTS: this.endpoint };
    return (
      await finished(process.execPath, [this.program, ...words], { cwd: this.folder, env, input })
    ).out.toString();
  }
}

function fieldsOf(value: unknown, at: string): string[] {
  if (value === null) return [];
  if (Array.isArray(value)) return [`${at}:array`, ...value.flatMap((each) => fieldsOf(each, `${at}[]`))];
  if (typeof value !== 'object') return [`${at}:${typeof value}`];
  return Object.entries(value).flatMap(([name, each]) => fieldsOf(each, `${at}.${name}`));
}

function metricFacts(service: string, text: string): string[] {
  const types = [...text.matchAll(/^# TYPE (\w+ \w+)$/gm)].map(([, type]) => `metric ${service} ${type}`);
  const labels = [...text.matchAll(/^(\w+)\{(.*)\} /gm)].flatMap(([, name, all = '']) =>
    [...all.matchAll(/(\w+)="/g)].map(([, label]) => `label ${service} ${name} ${label}`),
  );
  return [...types, ...labels];
}

/** Returns the paths that a server knows. A path that needs another method answers with 405, not with 404. */
async function routeFacts(server: string, url: string, paths: readonly string[]): Promise<string[]> {
  const facts: string[] = [];
  for (const each of paths) {
    const response = await fetch(new URL(each, url));
    await response.arrayBuffer();
    if (response.status !== 404) facts.push(`route ${server} ${each}`);
  }
  return facts;
}

function gatewayPaths(): string[] {
  const paths: string[] = [];
  addJsonRoutes({ addJson: (url) => void paths.push(url) });
  return paths;
}
