/** Structured fields of a log line. They may contain ids and numbers, but never secrets or data of users. */
export type LogFields = Readonly<Record<string, string | number | boolean | bigint | undefined>>;

/** Logger of a node. Writes to winston in production and to the trace in a simulation. */
export interface Log {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** Log that discards every line, for tests that do not check logging. */
export const silentLog: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};
