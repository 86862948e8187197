// Has the program carry out what a button stands for.

import { call } from "./connection.js";

/** @import { Button, Output, Question } from "./types.js" */
/** @typedef {(button: Button, room?: string) => Promise<unknown>} Command Presses a button, and shows what came of it. */

/**
 * Returns null if the user cancels a question.
 * @param {Button} button
 * @param {string | null} room
 * @param {(question: Question) => Promise<string | null>} ask
 * @returns {Promise<Output | null>}
 */
export async function press(button, room, ask) {
  let output = await call("press", { room, button });
  while (output.question) {
    const answer = await ask(output.question);
    if (answer === null) return null;
    output = await call("press", { room, button, answer, invitees: output.question.invitees });
  }
  return output;
}
