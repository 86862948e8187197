// Notices when a part of a document is pasted into an input.

import { attempt } from "../dom.js";

export function acceptDocuments() {
  document.addEventListener("paste", ({ target, clipboardData }) => {
    if (!clipboardData || !(target instanceof HTMLTextAreaElement) || !target.closest(".composer")) return;
    const html = clipboardData.getData("text/html");
    if (!html) return;
    const paste = { start: target.selectionStart, plain: clipboardData.getData("text/plain"), html };
    void attempt(async () => (await import("./html-text.js")).enrichPaste(target, paste));
  });
}
