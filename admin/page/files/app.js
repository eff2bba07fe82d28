// @ts-nocheck
import { dropToken, get, hasToken, setToken } from "./api.js";
import { offerBuckets } from "./buckets.js";
import { byId, say } from "./dom.js";
import { identify, ownBuckets } from "./holder.js";
import * as nodes from "./nodes.js";
import * as objects from "./objects.js";
import * as overview from "./overview.js";
import * as purge from "./purge.js";
import { dismiss } from "./purging.js";
import * as requests from "./requests.js";
import { route } from "./route.js";
import * as savings from "./savings.js";
import { record } from "./traffic.js";
import { dated, markOld } from "./updated.js";
import * as warm from "./warm.js";

const pages = { overview, requests, savings, nodes, objects, warm, purge };
// The time between refreshes, in milliseconds. The first few are quick, so that rates appear soon.
const interval = 5000;
const firstInterval = 1000;
const quickRefreshes = 4;

let current = null;
let wasOpened = false;
let refreshes = 0;
let timer;

// login checks the token with a request. Its error says what to do.
async function login(event) {
  event.preventDefault();
  const field = byId("token");
  say(byId("login-error"), "");
  if (/[^ -~]/.test(field.value.trim())) { // the browser cannot send it in a header
    say(byId("login-error"), "The token has a character that is not printable ASCII, and may be invisible. Copy it again.");
    field.select();
    return;
  }
  setToken(field.value.trim());
  try {
    await get("admin/cluster");
  } catch (failure) {
    dropToken();
    say(byId("login-error"), failure.status === 401
      ? "The node does not accept this token. Use the value of admin.token or of one of admin.tokens in its configuration, or an operator's token that has not expired."
      : failure.message);
    field.select();
    return;
  }
  field.value = "";
  if (wasOpened) {
    location.reload(); // the pages have names that the token before could see
    return;
  }
  open();
  byId(`${current}-title`).focus();
}

function logout(reason) {
  clearTimeout(timer);
  dropToken();
  dismiss();
  current = null;
  byId("pages").hidden = true;
  byId("login").hidden = false;
  document.title = "Rookery";
  say(byId("login-error"), reason);
  byId("token").focus();
}

// open shows the page that the address names.
function open() {
  dismiss();
  byId("login").hidden = true;
  byId("pages").hidden = false;
  const { page: name, params } = route();
  const next = Object.hasOwn(pages, name) ? name : Object.keys(pages)[0];
  for (const link of document.querySelectorAll("header nav a")) {
    if (link.hash === `#${next}`) {
      link.setAttribute("aria-current", "page");
    } else {
      link.removeAttribute("aria-current");
    }
  }
  for (const section of document.querySelectorAll("#content > section")) {
    section.hidden = section.id !== next;
  }
  document.title = `${byId(`${next}-title`).textContent} – Rookery`;
  current = next;
  wasOpened = true;
  say(byId("problem"), "");
  markOld(next);
  pages[next].enter?.(params);
  refresh();
}

// show runs a refresh and reports its error.
async function show(run) {
  try {
    await run();
    say(byId("problem"), "");
  } catch (failure) {
    if (failure.status === 401) {
      logout("The node does not accept the token any more. Log in again.");
      return;
    }
    say(byId("problem"), failure.message);
  }
}

// refresh updates the current page now, and again after the interval while the tab is visible.
async function refresh() {
  clearTimeout(timer);
  const page = current;
  if (!page || document.hidden) {
    return;
  }
  await show(() => dated(page, async () => {
    const [all] = await Promise.all([get("admin/nodes"), identify()]).catch((failure) => {
      overview.showUnknownState();
      throw failure;
    });
    record(all.nodes);
    offerBuckets(ownBuckets(nodes.bucketsOf(all.nodes)));
    await pages[page].refresh?.(all.nodes, all);
  }));
  if (page === current) {
    clearTimeout(timer);
    refreshes++;
    timer = setTimeout(refresh, refreshes <= quickRefreshes ? firstInterval : interval);
  }
}

byId("login-form").addEventListener("submit", login);
byId("logout").addEventListener("click", () => {
  history.replaceState(null, "", `#${current}`); // the rest of the address has names that the next token may not see
  logout("");
});
byId("skip").addEventListener("click", (event) => {
  event.preventDefault(); // the address names the page and what it shows
  byId(`${current}-title`).focus();
});
// A double click presses a button once. Its second click could start another task, or land on the dialog's Purge.
document.addEventListener("click", (event) => {
  if (event.detail > 1 && event.target.closest("button")) {
    event.preventDefault();
    event.stopPropagation();
  }
}, { capture: true });
document.addEventListener("visibilitychange", () => {
  markOld(current);
  refresh();
});
window.addEventListener("hashchange", () => {
  if (hasToken() && current) {
    open();
    window.scrollTo(0, 0);
    byId(`${current}-title`).focus();
  }
});
for (const page of Object.values(pages)) {
  page.init(show);
}
if (hasToken()) {
  open();
} else {
  logout("");
}
