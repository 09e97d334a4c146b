import path from 'node:path';

interface StackSettings {
  stackTraceLimit: number;
  prepareStackTrace?: ((error: Error, sites: NodeJS.CallSite[]) => unknown) | undefined;
}

const settings: StackSettings = Error;
/** Default stack trace formatter of Node.js, which applies source maps. It is saved here because user code may replace it. */
const DEFAULT_FORMAT = settings.prepareStackTrace;

/** Returns the frames of the current stack that belong to a bundle, innermost first. The frames show the original source files. */
export function framesIn(bundle = ''): string[] {
  const sites = wholeStack((_, all) => all) as NodeJS.CallSite[];
  const lines = String(wholeStack(DEFAULT_FORMAT)).split('\n').slice(1);
  // The folders may differ, because Node.js resolves symbolic links.
  return lines.filter((_, index) => sites[index]?.getFileName()?.endsWith(path.sep + path.basename(bundle)));
}

function wholeStack(format: StackSettings['prepareStackTrace']): unknown {
  const { stackTraceLimit, prepareStackTrace } = settings;
  Object.assign(settings, { stackTraceLimit: Infinity, prepareStackTrace: format });
  try {
    return new Error().stack;
  } finally {
    Object.assign(settings, { stackTraceLimit, prepareStackTrace });
  }
}
