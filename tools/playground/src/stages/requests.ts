import type { Outcome, RequestsBoard } from '../model/scene';

const REQUESTS_SHOWN = 6;

/** Requests of the reader, with their outcomes. */
export class Requests {
  private readonly requests: { readonly name: string; readonly outcome: Outcome }[] = [];

  get count(): number {
    return this.requests.length;
  }

  get board(): RequestsBoard {
    return { kind: 'requests', requests: this.requests.slice(-REQUESTS_SHOWN) };
  }

  /** Adds a waiting request. Returns the function that sets the outcome; only its first call counts. */
  begin(name: string): (outcome: Outcome) => void {
    const index = this.requests.push({ name, outcome: 'waiting' }) - 1;
    return (outcome) => {
      if (this.requests[index]?.outcome === 'waiting') this.requests[index] = { name, outcome };
    };
  }
}
