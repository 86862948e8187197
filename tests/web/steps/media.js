// Steps of `tests/tests/web/media.rs`.

import { click, context, line, page } from "../chromium.js";

/** Makes a PNG file, for `setInputFiles`. */
async function png(name, width, height) {
  const base64 = await page.evaluate(
    (size) => {
      const canvas = Object.assign(document.createElement("canvas"), size);
      canvas.getContext("2d").fillRect(0, 0, size.width, size.height);
      return canvas.toDataURL().split(",")[1];
    },
    { width, height },
  );
  return { name, mimeType: "image/png", buffer: Buffer.from(base64, "base64") };
}

const waitForImageInViewer = (name) => page.locator(".stage").getByAltText(name).waitFor();

export async function copyCellsWithTheirImage() {
  await page.evaluate(async () => {
    const image = await new Promise((resolve) => document.createElement("canvas").toBlob(resolve));
    const cells = new Blob(["a\t1\nb\t2"], { type: "text/plain" });
    await navigator.clipboard.write([new ClipboardItem({ "text/plain": cells, "image/png": image })]);
  });
}

export async function pickFourImages() {
  await page.setInputFiles("#picker", [
    await png("icon.png", 32, 32),
    await png("<img src=x onerror=alert(1)>.png", 9, 9),
  ]);
  await page.setInputFiles("dialog [type=file]", [await png("wide.png", 2000, 1000), await png("tall.png", 500, 2000)]);
  await page.waitForFunction(
    () => [...document.querySelectorAll(".thumbnail img")].filter((image) => image.naturalWidth).length === 4,
  );
}

export async function loseAnswerToWideImage() {
  await page.evaluate(() => {
    const send = XMLHttpRequest.prototype.send;
    XMLHttpRequest.prototype.send = function (file) {
      if (file.name === "wide.png") {
        this.onload = this.onerror;
        XMLHttpRequest.prototype.send = send;
      }
      send.call(this, file);
    };
  });
}

export async function pictureSizes() {
  await page.waitForFunction(() => document.querySelectorAll(".picture:not(.loading)").length === 3);
  const [icon, wide, tall] = await page.$$eval(".picture img", (all) =>
    all.map(({ width, height }) => ({ width, height })),
  );
  return { icon, wideFits: wide.width < 360, wideRatio: Math.round(wide.width / wide.height), tall };
}

export async function tapWideImage() {
  await page.getByAltText("wide.png").tap();
}

export async function browseByKeysAndButton() {
  await page.keyboard.press("ArrowLeft");
  await waitForImageInViewer("icon.png");
  await page.keyboard.press("ArrowLeft");
  await click("Next image");
  await waitForImageInViewer("wide.png");
}

export async function swipeToTallImage() {
  const input = await context.newCDPSession(page);
  for (const [type, x] of [["touchStart", 280], ["touchMove", 200], ["touchMove", 100], ["touchEnd"]]) {
    await input.send("Input.dispatchTouchEvent", { type, touchPoints: x ? [{ x, y: 350 }] : [] });
  }
  await waitForImageInViewer("tall.png");
}

export async function downloadAndCloseViewer() {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("link", { name: "Download" }).press("Enter"),
  ]);
  await page.keyboard.press("Escape");
  await page.locator("dialog").waitFor({ state: "hidden" });
  return download.suggestedFilename();
}

/** A clock that was installed later could not clear the connection's watchdog, which would then disconnect the page. */
export async function openWithStoppableClock(url) {
  await page.clock.install({ time: Date.now() });
  await page.goto(url);
}

export async function scrollPastPhotoWithClockStopped() {
  const pageTime = await page.evaluate(() => Date.now());
  await page.clock.pauseAt(pageTime + 5000);
  for (const name of ["passed.gif", "over-quota.gif"]) {
    await line(name).evaluate(
      (line) =>
        new Promise((resolve) => {
          const observer = new IntersectionObserver((entries) => {
            if (entries.at(-1).isIntersecting) resolve();
          });
          observer.observe(line);
          line.scrollIntoView({ block: "center" });
        }),
    );
  }
  await page.clock.resume();
}

export async function waitForSeenPhoto() {
  await page.locator(".picture:not(.loading)").getByAltText("seen.gif").waitFor();
}

export async function getPhotoOverQuota() {
  await line("over-quota.gif").getByRole("button", { name: "Get file" }).click();
}

export async function waitForUnplayableFiles() {
  for (const name of ["list.mp4", "broken.mp3"]) await line(name).getByText("cannot play it").waitFor();
}

export async function recordAndShareFilm() {
  const film = await page.evaluate(async () => {
    const canvas = document.createElement("canvas");
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm" });
    const parts = [];
    const timer = setInterval(() => canvas.getContext("2d").fillRect(0, 0, 9, 9), 20);
    await new Promise((resolve) => {
      recorder.ondataavailable = ({ data }) => {
        parts.push(data);
        if (parts.length === 5) recorder.stop();
      };
      recorder.onstop = resolve;
      recorder.start(50);
    });
    clearInterval(timer);
    return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
  });
  await page.setInputFiles("#picker", { name: "film.webm", mimeType: "video/webm", buffer: Buffer.from(film) });
  await click("Share");
  await page.waitForFunction(() => document.querySelector("#log video")?.videoWidth === 300);
}

export async function playSong() {
  await page.waitForFunction(() => {
    window.song = document.querySelector("audio");
    return window.song?.duration === 120;
  });
  await page.evaluate(() => {
    window.song.currentTime = 10;
    window.song.loop = true;
    return window.song.play();
  });
}

export async function songState() {
  return page.evaluate(() => ({
    isOnPage: window.song.isConnected,
    isPaused: window.song.paused,
    keptPosition: window.song.currentTime >= 10,
  }));
}

export async function playFilmUntilSongPauses() {
  await page.locator("#log video").evaluate((video) => video.play());
  await page.waitForFunction(() => window.song.paused);
}

export async function allowAndWatchMicrophone() {
  await context.grantPermissions(["microphone"]);
  await page.evaluate(() => {
    const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
    navigator.mediaDevices.getUserMedia = async (wanted) => {
      window.stream = await open(wanted);
      return window.stream;
    };
  });
}

export async function waitForTimer() {
  await page.getByRole("timer").waitFor();
}

export async function isMicrophoneOn() {
  return page.evaluate(() => window.stream.active);
}

export async function waitForTwoRecordedSeconds() {
  await page
    .getByRole("timer")
    .filter({ hasNotText: /0:0[01]/ })
    .waitFor();
}

export async function waitUntilMicrophoneIsOff() {
  await page.waitForFunction(() => !window.stream.active);
}

export async function playRecording() {
  await page.waitForFunction(() => isFinite(document.querySelector("#recorder audio")?.duration));
  await page.locator("#recorder audio").evaluate((audio) => audio.play());
}

export async function waitForVoiceNote() {
  await page.waitForFunction(() => {
    const audio = document.querySelector("#log audio");
    return audio?.duration > 0 && isFinite(audio.duration);
  });
}

export async function removeMediaDevices() {
  await page.addInitScript(() => delete Navigator.prototype.mediaDevices);
}

/** Pastes a file together with these texts. */
export async function isPastedAsFile(plain, html) {
  return page.evaluate(
    ([plain, html]) => {
      const clipboardData = new DataTransfer();
      clipboardData.items.add(new File(["x"], "my cat.png"));
      clipboardData.setData("text/plain", plain);
      clipboardData.setData("text/html", html);
      const event = new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true });
      document.getElementById("text").dispatchEvent(event);
      return event.defaultPrevented;
    },
    [plain, html],
  );
}
