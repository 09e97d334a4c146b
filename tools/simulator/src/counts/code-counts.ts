import { readFileSync } from 'node:fs';
import { type Profiler, Session } from 'node:inspector';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';

/** Work of the JavaScript of one source file. */
export interface CodeWork {
  calls: number;
  /** Function objects created. */
  closures: number;
}

/** Comment with which esbuild begins each source file in a bundle. */
const FILE_COMMENT = /^\/\/ ((?:apps|libs|tools|node_modules)\/\S+)$/gm;

export function isProduct(file: string): boolean {
  return !/^(tools|libs\/testing)\//.test(file);
}

/**
 * Counts the calls and closures of a running bundle, by source file. The counts come from V8's block coverage. It would miss calls in
 * optimized code, up to 40 % of all, so the optimizers are off.
 */
export class CodeCounts {
  private readonly session = new Session();
  private readonly files: { readonly offset: number; readonly name: string }[];

  /**
   * Starts to count.
   * @param unit `blocks` are needed for closures, but V8 counts none in functions that have already run. `functions` gives only calls; it may
   * begin at any time, because it turns the optimizer off.
   */
  constructor(
    private readonly bundle: string,
    unit: 'blocks' | 'functions' = 'blocks',
  ) {
    const comments = readFileSync(bundle, 'utf8').matchAll(FILE_COMMENT);
    this.files = [...comments].map(({ index, 1: name = '' }) => ({ offset: index, name }));
    setFlagsFromString('--no-maglev');
    setFlagsFromString('--no-turbofan');
    this.session.connect();
    this.session.post('Profiler.enable');
    this.session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: unit === 'blocks' });
  }

  /** Returns the work since the last call. */
  take(): Map<string, CodeWork> {
    const work = new Map<string, CodeWork>();
    const workAt = (offset: number): CodeWork => {
      const name = this.files.findLast((file) => file.offset <= offset)?.name ?? '';
      return work.get(name) ?? (work.set(name, { calls: 0, closures: 0 }).get(name) as CodeWork);
    };
    // V8 lists a function before the functions inside it, and a block before the blocks inside it.
    const enclosing: Profiler.FunctionCoverage[] = [];
    for (const each of this.functions()) {
      const { startOffset, count } = each.ranges[0] as Profiler.CoverageRange;
      const contains = (range: Profiler.CoverageRange | undefined): boolean =>
        range !== undefined && range.startOffset <= startOffset && startOffset < range.endOffset;
      while (enclosing.length > 0 && !contains(enclosing.at(-1)?.ranges[0])) enclosing.pop();
      // Each run of a block creates the functions in it. The initializer of a class's fields spans the whole class, methods included.
      const outer = enclosing.at(-1);
      if (outer?.functionName !== '<instance_members_initializer>')
        workAt(startOffset).closures += outer?.ranges.findLast(contains)?.count ?? 0;
      workAt(startOffset).calls += count;
      enclosing.push(each);
    }
    return work;
  }

  stop(): void {
    this.session.post('Profiler.stopPreciseCoverage');
    this.session.disconnect();
  }

  private functions(): Profiler.FunctionCoverage[] {
    let scripts: Profiler.ScriptCoverage[] = [];
    // A session in its own thread answers at once.
    this.session.post('Profiler.takePreciseCoverage', (error, answer) => {
      if (error !== null) throw error;
      scripts = answer.result;
    });
    return scripts.find(({ url }) => url === pathToFileURL(this.bundle).href)?.functions ?? [];
  }
}
