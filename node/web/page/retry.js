// Loads the page again if its script or style sheet has not come. A file of its own could fail with them, so the program
// writes this one into `index.html`.
{
  const PAUSE_MS = 1000;
  const PATIENCE_MS = 5000;
  /** What an extension or a virus scanner adds to the page may fail each time. */
  const OWN_FILES = "script[src^='assets/'], link[rel=stylesheet][href^='assets/']";
  const { dataset } = document.documentElement;

  /** A reload without a connection would end on the browser's error page. A proxy answers with 502 meanwhile. */
  const isReachable = async () => {
    const patience = new AbortController();
    setTimeout(() => patience.abort(), PATIENCE_MS);
    const response = await fetch("/", { method: "HEAD", signal: patience.signal }).catch(() => null);
    return response !== null && response.ok;
  };

  const retry = async () => {
    // Only the style sheet hides this in a browser that is new enough.
    document.getElementById("too-old")?.remove();
    document.getElementById("connecting")?.removeAttribute("hidden");
    if (await isReachable()) location.reload();
    else setTimeout(retry, PAUSE_MS);
  };

  /** @type {(event: Event) => void} */
  const noteFailure = ({ target }) => {
    const isNeeded = target instanceof Element && target.matches(OWN_FILES);
    if (!isNeeded || dataset.incomplete) return;
    dataset.incomplete = "true";
    setTimeout(retry, PAUSE_MS);
  };
  addEventListener("error", noteFailure, { capture: true });
}
