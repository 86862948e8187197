// The settings of the program on this computer: starting at login, a backup, and quitting.

import { call, isConnected } from "../connection.js";
import { confirm, openDialog, whileOpen } from "../dialogs.js";
import { button, h, messageOf, update } from "../dom.js";
import { roomLabel } from "../words.js";
import { showBackup } from "./backup.js";

async function quit() {
  await call("quit");
  const advice = "To get messages again, open DistributedChat.";
  const { close, closed } = openDialog("DistributedChat has quit", h("p", {}, advice));
  let wasDown = false;
  void whileOpen(closed, async () => {
    if (wasDown && isConnected()) close();
    wasDown = !isConnected();
  });
}

/** @type {() => Promise<string>} Says what quitting would leave behind. It is empty if there is nothing. */
async function leftBehind() {
  const files = await call("files-left-behind");
  const warnings = files.map((warning) => `${warning}.`);
  const rooms = (await call("undelivered-rooms")).map(roomLabel).join(", ");
  const messages = `Your messages marked ○ in ${rooms} have reached nobody yet. If you quit, nobody gets them until you open DistributedChat again.`;
  if (rooms) warnings.push(messages);
  return warnings.join(" ");
}

/** Quitting is easily undone, so it asks only if a message or a file would be left behind. */
async function askToQuit() {
  const reason = await leftBehind();
  if (!reason) return quit();
  const effect =
    "Until you open it again, this page sends and gets no messages, and your phone and guests cannot connect.";
  const warning = h("p", { class: "banner", role: "alert", hidden: true });
  const closed = confirm(
    "Quit DistributedChat?",
    h("div", { class: "stack" }, warning, h("p", {}, effect)),
    "Quit",
    quit,
  );
  void whileOpen(closed, async () => {
    const text = await leftBehind();
    warning.hidden = !text;
    update(warning, text, () => (text ? [new Text(text)] : []));
  });
}

/** The switch shows only what the system has reported, never what was merely asked for. */
export class DesktopSection {
  #switch = h("input", {
    type: "checkbox",
    role: "switch",
    click: (event) => {
      event.preventDefault();
      void this.#set(this.#switch.checked);
    },
  });
  #problem = h("p", { class: "error", role: "alert", hidden: true });
  #quit = h("p", { class: "between" }, "It keeps running when you close this page", button("Quit", askToQuit));
  /** Why the last change has failed. */
  #failure = "";
  #isBusy = false;
  #isStale = true;
  element = h(
    "section",
    { hidden: true },
    h("h3", {}, "This computer"),
    h("label", { class: "between switch" }, "Start at login", this.#switch),
    h("small", {}, "With this on, you get messages as soon as you log in, without opening this page."),
    this.#problem,
    h("p", { class: "between" }, "Your identity and messages in one file", button("Make a backup", showBackup)),
    this.#quit,
  );

  /** Makes the next `refresh` ask again. Asking runs a program of the system, so it is not done all the time. */
  expire() {
    this.#isStale = true;
  }

  async refresh() {
    if (!this.#isStale || this.#isBusy) return;
    this.#isStale = false;
    const desktop = await call("desktop").catch((error) => {
      this.expire();
      throw error;
    });
    this.element.hidden = !desktop;
    if (!desktop) return;
    this.#switch.checked = desktop.starts_at_login === true;
    this.#switch.indeterminate = desktop.starts_at_login === null;
    this.#quit.hidden = !desktop.can_quit;
    this.#tell(this.#failure || desktop.problem);
  }

  /** @param {boolean} on */
  async #set(on) {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#failure = "";
    try {
      await call("start-at-login", { on });
      this.#switch.checked = on;
    } catch (error) {
      this.#failure = `It could not be turned ${on ? "on" : "off"}: ${messageOf(error)}`;
    }
    this.#tell(this.#failure);
    this.#isBusy = false;
    this.expire();
  }

  /** @param {string | null} problem */
  #tell(problem) {
    this.#problem.textContent = problem;
    this.#problem.hidden = !problem;
  }
}
