// Runs in the page, and hands it the events of its WebSocket one by one. `tests/src/slow_motion.rs` says why.

{
  const PAUSE_MS = 40;
  const MOST_PAUSES = 300;
  // A test may replace the page's timers later.
  const realSetTimeout = globalThis.setTimeout;

  globalThis.WebSocket = class extends WebSocket {
    #pausesLeft = MOST_PAUSES;
    #delivered = Promise.resolve();

    constructor(url) {
      super(url);
      this.addEventListener("message", (event) => this.#holdBack(event));
      this.addEventListener("close", (event) => this.#holdBack(event));
    }

    #holdBack(event) {
      const isOwnCopy = !event.isTrusted;
      if (isOwnCopy) return;
      event.stopImmediatePropagation();
      const copy = new event.constructor(event.type, event);
      this.#delivered = this.#delivered.then(() => this.#deliver(copy));
    }

    async #deliver(event) {
      if (this.#pausesLeft > 0) {
        this.#pausesLeft -= 1;
        await new Promise((resolve) => realSetTimeout(resolve, PAUSE_MS));
      }
      this.dispatchEvent(event);
    }
  };
}
