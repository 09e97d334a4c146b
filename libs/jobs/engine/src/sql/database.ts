import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import type { FileSystem, HeldPath } from '@synod/files';
import { PRIVATE_FOLDER } from '@synod/runtime';
import type { JobLimits } from '../api/job';
import { AttemptError } from '../attempt/failure';
import type { Progress } from '../attempt/progress';
import { type Connection, type DuckDb, type Instance, loadDuckDb } from './duckdb';
import { exactGlob, listOf } from './sql-text';

/** Memory of a task that has no worker, and so no limit. It equals a worker's default. */
const TASK_MB = 2_048;
/** Memory of Node, the engine and DuckDB's code. */
const FIXED_MB = 192;
/** Share of the remaining memory that DuckDB may plan with. It does not count all that it allocates. */
const PLANNED_SHARE = 0.6;
const PLANNED_MB_MIN = 32;
/** Memory that each thread needs. Source: DuckDB's manual, "Environment". */
const THREAD_MB = 125;
const MESSAGE_CHARACTERS_MAX = 700;

export interface DatabaseOptions {
  /** New folder for temporary files. `close` removes it. */
  readonly folder: string;
  readonly fileSystem: FileSystem;
  readonly limits: JobLimits;
  readonly progress: Pick<Progress, 'during' | 'report'>;
}

/** Database of one attempt. It lives in memory, and spills into its folder. */
export class Database {
  /** Name of the user's file behind each path that DuckDB may read. */
  private readonly readable = new Map<string, string>();
  private readonly held: HeldPath[] = [];

  static async open(options: DatabaseOptions): Promise<Database> {
    const library = loadDuckDb();
    const instance = await options.progress.during(library.DuckDBInstance.create(':memory:', settingsOf(options)));
    const database = new Database(library, instance, await instance.connect(), options);
    mkdirSync(options.folder, PRIVATE_FOLDER);
    await database.run("SET TimeZone = 'UTC'; SET Calendar = 'gregorian'");
    const { diskMb } = options.limits;
    // DuckDB ignores this setting among those of a new instance.
    if (diskMb !== undefined) await database.run(`SET max_temp_directory_size = '${Math.ceil(diskMb)}MiB'`);
    return database;
  }

  private constructor(
    readonly library: DuckDb,
    private readonly instance: Instance,
    readonly connection: Connection,
    private readonly options: DatabaseOptions,
  ) {}

  /** Returns the path for a temporary file. */
  pathOf(name: string): string {
    return path.join(this.options.folder, name);
  }

  /** Creates a link to an input file. DuckDB opens the file several times, and must find the same one each time. */
  link(file: Buffer, link: string): void {
    const held = this.options.fileSystem.hold?.(file);
    if (held !== undefined) this.held.push(held);
    symlinkSync(held?.path ?? file, link);
  }

  /** Keeps a file readable after `lock`. @param name name of the file in error messages */
  allow(file: string, name: string): void {
    this.readable.set(file, name);
  }

  /** Takes away all other files, the network and the extensions, for good. */
  async lock(): Promise<void> {
    const paths = new Set([...this.readable.keys()].flatMap((file) => [file, exactGlob(file)]));
    await this.run(`SET allowed_paths = ${listOf([...paths])}`);
    await this.run('SET enable_external_access = false; SET lock_configuration = true');
  }

  /** Runs statements of the engine, and returns the rows of the last one. */
  async run(sql: string, values?: readonly string[]): Promise<unknown[][]> {
    return (await this.wait(this.connection.runAndReadAll(sql, values))).getRows();
  }

  /**
   * Waits for a call of DuckDB, and reports progress meanwhile.
   * @throws {AttemptError} with DuckDB's message
   */
  async wait<T>(call: Promise<T>): Promise<T> {
    this.options.progress.report();
    try {
      return await this.options.progress.during(call);
    } catch (error) {
      throw this.failureOf((error as Error).message);
    }
  }

  close(): void {
    this.connection.closeSync();
    this.instance.closeSync();
    for (const held of this.held.splice(0)) held.close();
    rmSync(this.options.folder, { recursive: true, force: true });
  }

  /** The bindings give the class of an error only as the first words of its message. */
  private failureOf(raw: string): AttemptError {
    let text = raw.replace(/^Failed to extract statements: /, '');
    const errorClass = text.split(' Error: ', 1)[0];
    for (const [file, name] of this.readable) text = text.replaceAll(file, () => name);
    // DuckDB's advice names settings that a query cannot change.
    if (errorClass === 'Out of Memory') text = `${text.split('\n', 1)[0]}; see limits.memoryMb and limits.diskMb`;
    const line = text.replace(/\n *\^+$/, '').replaceAll(/[\s\p{Cc}]+/gu, ' ');
    const message = `the query failed: ${line
      .slice(0, MESSAGE_CHARACTERS_MAX)
      .replace(/\p{Surrogate}$/u, '')
      .trim()}`;
    return new AttemptError({ kind: errorClass === 'IO' ? 'machine' : 'input', message });
  }
}

function settingsOf({ folder, limits: { memoryMb = TASK_MB } }: DatabaseOptions): Record<string, string> {
  const plannedMb = Math.max(PLANNED_MB_MIN, Math.floor((memoryMb - FIXED_MB) * PLANNED_SHARE));
  const nowhere = path.join(folder, 'none');
  return {
    memory_limit: `${plannedMb}MiB`,
    threads: String(Math.max(1, Math.min(availableParallelism(), Math.floor(plannedMb / THREAD_MB)))),
    temp_directory: path.join(folder, 'spill'),
    autoinstall_known_extensions: 'false',
    autoload_known_extensions: 'false',
    allow_community_extensions: 'false',
    allow_persistent_secrets: 'false',
    // The defaults are a server on the internet, and the home folder of the worker's account.
    custom_extension_repository: nowhere,
    autoinstall_extension_repository: nowhere,
    extension_directory: nowhere,
    // The operating system already caches local files.
    enable_external_file_cache: 'false',
  };
}
