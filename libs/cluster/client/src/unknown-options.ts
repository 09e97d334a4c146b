/** Names of the options of all calls. An application may share one object between calls, so none of them is suspicious in any call. */
const KNOWN = new Set(
  [
    'signal timeoutMs',
    'endpoints certsDir user password token credentials tls cacheBytes tracing zone',
    'maxAgeMs ttlMs expiresAt lock at attemptsMax all onProgress',
    'prefix start end limit reverse after keysOnly metadata snapshot progress',
    'lease ifRevision fromRevision',
    'input inputs params sideFiles output reducers splitBytes pattern words requestId',
    'delayMs runAt id idTtlMs replace group concurrency backoffMs leaseMs onError countMax state',
    'priority limitKey resultTtlMs rate perKey deadLetterTtlMs',
    'cron timeZone missed overlap queue data job',
    // The result of `startCluster` serves as the options of `connect`.
    'stop',
  ].flatMap((names) => names.split(' ')),
);

/** Number of names after which warnings end. An application may pass objects with ever new fields. */
const WARNINGS_MAX = 100;

/** Warns once about each option that no call knows. */
export class UnknownOptions {
  private readonly warned = new Set<string>();

  constructor(private readonly warn: (text: string) => void) {}

  check(options: Readonly<Record<string, unknown>>): void {
    for (const name in options) {
      if (KNOWN.has(name) || options[name] === undefined || !Object.hasOwn(options, name)) continue;
      if (this.warned.has(name) || this.warned.size === WARNINGS_MAX) continue;
      this.warned.add(name);
      this.warn(`no call has the option ${JSON.stringify(name)}, so it is ignored`);
    }
  }
}
