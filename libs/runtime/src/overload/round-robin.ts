/** Queue that serves its flows in rotation, and the items of each flow in order. Source: Nagle, RFC 970. */
export class RoundRobin<Flow, Item> {
  size = 0;
  /** Flows that have items. The next one to be served stands first. */
  private readonly flows = new Map<Flow, Item[]>();

  push(flow: Flow, item: Item): void {
    const items = this.flows.get(flow);
    if (items === undefined) this.flows.set(flow, [item]);
    else items.push(item);
    this.size++;
  }

  /** Returns the item of a flow that has waited longest. */
  oldestOf(flow: Flow): Item | undefined {
    return this.flows.get(flow)?.[0];
  }

  /**
   * Removes and returns the next item.
   * @param isDropped reports that an item is no longer wanted. Such an item is removed, and does not use up the turn of its flow.
   */
  take(isDropped: (item: Item) => boolean): Item | undefined {
    for (const [flow, items] of this.flows) {
      for (let item = items.shift(); item !== undefined; item = items.shift()) {
        this.size--;
        if (isDropped(item)) continue;
        this.flows.delete(flow);
        if (items.length > 0) this.flows.set(flow, items);
        return item;
      }
      this.flows.delete(flow);
    }
    return undefined;
  }
}
