// Drives the browser $CHROMIUM.
import assert from "node:assert/strict";
import { chromium } from "playwright-core";

export function launch() {
  const args = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update"];
  return chromium.launch({ executablePath: process.env.CHROMIUM, args });
}

/**
 * Opens the page at the root of a member. The test fails if the page throws, breaks its policy, shows an alert, is
 * loaded again, or asks for anything outside that root. `prepare` gets the page before it is loaded.
 */
export async function openPage(t, browser, root, { fragment = "", prepare, ...options } = {}) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 860 }, ...options });
  page.setDefaultTimeout(30_000);
  const trouble = [];
  const isOfNetwork = (message) => message.text().startsWith("Failed to load resource");
  page.on("pageerror", (error) => trouble.push(error.message));
  page.on("console", (message) => message.type() === "error" && !isOfNetwork(message) && trouble.push(message.text()));
  page.on("dialog", (dialog) => trouble.push(`a dialog: ${dialog.message()}`) && dialog.dismiss());
  page.on("request", (request) => request.url().startsWith(`${root}/`) || trouble.push(request.url()));
  t.after(async () => {
    await page.close();
    assert.deepEqual(trouble, []);
  });
  await prepare?.(page);
  await page.goto(`${root}/#${new URLSearchParams(fragment)}`);
  page.on("load", () => trouble.push("the page was loaded again"));
  return page;
}

/** Waits until an element has a text. */
export async function see(page, selector, text) {
  try {
    await page.locator(selector).filter({ hasText: text }).first().waitFor();
  } catch (cause) {
    const found = await page.locator(selector).allTextContents();
    throw new Error(`${selector} lacks ${text}: ${JSON.stringify(found)}`, { cause });
  }
}
