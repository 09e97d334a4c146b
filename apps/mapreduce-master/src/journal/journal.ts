/** Durable map of strings that passes from one leader to the next. Each change is atomic, and changes become durable in call order. */
export interface Journal {
  /** Returns all entries by key. Called once, before the first change. */
  load(): Promise<ReadonlyMap<string, string>>;
  /** Stores an entry. The key must not contain `#`. */
  put(key: string, value: string): void;
  /** Removes all entries whose keys begin with the prefix. */
  erase(prefix: string): void;
  /**
   * Makes all earlier changes durable.
   * @throws {SynodError} `unavailable` if this master no longer leads; the changes may still be durable
   */
  flush(): Promise<void>;
}
