// A dialog whose controls run commands. It comes back after a question, and its results stay until the next command.

import { press } from "../buttons.js";
import { Problem, tryLater } from "../connection.js";
import { choose, openDialog } from "../dialogs.js";
import { h, messageOf } from "../dom.js";
import { exactWords } from "../notices.js";
import { keepResults } from "./banners.js";
import { followTeams, loadTeams } from "./list.js";

/** @import { Chat } from "../chat.js" */
/** @import { WordedOutput } from "../chat.js" */
/** @import { Button, Question } from "../types.js" */

export class CommandDialog {
  #title;
  #redraw;
  #results = h("div", { class: "results", role: "status" });
  /** @type {ReturnType<typeof openDialog> | undefined} */
  #opened;
  #isBusy = false;
  content = h("div", { class: "stack team" });

  /**
   * @param {Chat} chat
   * @param {string} title
   * @param {() => void} redraw Runs whenever the teams may have changed while the dialog is open.
   */
  constructor(chat, title, redraw = () => {}) {
    this.chat = chat;
    this.#title = title;
    this.#redraw = redraw;
  }

  open() {
    this.#opened = openDialog(this.#title, this.#results, this.content);
    followTeams(this.#redraw, this.#opened.closed);
    this.#redraw();
  }

  close() {
    this.#opened?.close();
  }

  get isOpen() {
    return this.content.closest("dialog[open]") !== null;
  }

  /** @type {(texts: string[], options?: {isError?: boolean}) => void} */
  tell(texts, { isError = false } = {}) {
    if (!this.isOpen) return keepResults(texts);
    const card = h("div", { class: isError ? "card error" : "card" }, ...texts.map((text) => h("p", {}, text)));
    this.#results.replaceChildren(...(texts.length ? [card] : []));
    if (texts.length) this.#results.scrollIntoView({ block: "nearest" });
  }

  /**
   * Returns null if the command was cancelled or has failed.
   * @type {(button: Button, meanwhile?: string) => Promise<WordedOutput | null>}
   */
  async run(button, meanwhile) {
    // A double click must not make two invitations.
    if (this.#isBusy) return null;
    this.#setBusy(true);
    if (meanwhile) this.tell([meanwhile]);
    try {
      return await this.runAlongside(button);
    } finally {
      this.#setBusy(false);
    }
  }

  /**
   * Like `run`, but the dialog takes other commands meanwhile. The caller guards against a double click.
   * @type {(button: Button) => Promise<WordedOutput | null>}
   */
  async runAlongside(button) {
    try {
      const output = await press(button, null, (question) => this.#ask(question));
      await loadTeams().catch(tryLater);
      const notices = output ? await this.chat.plainNotices(output) : [];
      // A user who has closed the dialog may be typing in another room by now.
      if (output?.entered && this.isOpen) {
        this.close();
        this.chat.open(output.entered);
      }
      this.tell(notices);
      return output && { ...output, notices };
    } catch (error) {
      const isOnlyWaiting = error instanceof Problem && error.code === "team-waiting";
      this.tell([messageOf(error)], { isError: !isOnlyWaiting });
      return null;
    }
  }

  /** @param {boolean} isBusy */
  #setBusy(isBusy) {
    this.#isBusy = isBusy;
    // Unlike `disabled`, this leaves the focus where it is.
    this.content.setAttribute("aria-busy", String(isBusy));
  }

  /** @type {(question: Question) => Promise<string | null>} */
  async #ask(question) {
    const answer = await choose({ ...question, title: this.#title }, exactWords);
    this.open();
    return answer;
  }
}
