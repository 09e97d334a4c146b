import { onAbort } from '@synod/runtime';

interface Share {
  readonly value: unknown;
  readonly life: AbortController;
  userCount: number;
}

/** Objects that the live queries of one connection have in common, by name. */
export class Shares {
  private readonly shares = new Map<string, Share>();

  /**
   * Returns the object with a name, and opens it for its first user. Its `life` aborts when the last user has aborted. An object that
   * fails aborts its `life` with the error: its users then abort with that error too, and the next user opens a new object.
   * @param user controller that has not aborted yet
   */
  use<T>(name: string, user: AbortController, open: (life: AbortController) => T): T {
    const share = this.shares.get(name) ?? this.add(name, open);
    const { life } = share;
    const cancel = onAbort(life.signal, () => user.abort(life.signal.reason));
    share.userCount++;
    onAbort(user.signal, () => {
      cancel();
      if (--share.userCount === 0) life.abort(user.signal.reason);
    });
    return share.value as T;
  }

  private add(name: string, open: (life: AbortController) => unknown): Share {
    const life = new AbortController();
    onAbort(life.signal, () => this.shares.delete(name));
    try {
      const share = { value: open(life), life, userCount: 0 };
      this.shares.set(name, share);
      return share;
    } catch (error) {
      // Releases the objects that `open` has begun to use.
      life.abort(error);
      throw error;
    }
  }
}
