// @ts-nocheck
// el creates an element. Strings among the children become text nodes, so names that users chose
// are never read as HTML. An attribute that is null or false is left out; "on…" adds a listener.
export function el(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (name.startsWith("on")) {
      element.addEventListener(name.slice(2), value);
    } else if (value !== null && value !== undefined && value !== false) {
      element.setAttribute(name, value === true ? "" : value);
    }
  }
  element.append(...children.filter((child) => child !== null && child !== undefined));
  return element;
}

/** @type {(id: string) => HTMLElement} returns an element of index.html */
export const byId = (id) => document.getElementById(id);

// withCode returns the parts of a node's text, with what is between backticks as code. All of it stays text.
// Names in quotes keep their backticks.
/** @type {(text: string) => (string | HTMLElement)[]} */
export const withCode = (text) => text.split(/(`[^`]+`|"(?:[^"\\]|\\.)*")/)
  .map((part, i) => (i % 2 === 1 && part.startsWith("`") ? el("code", null, part.slice(1, -1)) : part));

// heads returns header cells. A column is a name, or a name in a list for a column of numbers.
export const heads = (...columns) =>
  columns.map((column) => (Array.isArray(column)
    ? el("th", { scope: "col", class: "number" }, column[0])
    : el("th", { scope: "col" }, column)));

// row returns a table row whose first cell is its header. A cell is a text or an element, or one of
// these in a list for a number.
export function row(first, ...cells) {
  return el("tr", null, el("th", { scope: "row" }, first),
    ...cells.map((cell) => (Array.isArray(cell) ? el("td", { class: "number" }, cell[0]) : el("td", null, cell))));
}

// keyed gives a row an identity for fill. Other rows are identified by the text of their first cell.
export function keyed(key, tr) {
  tr.dataset.key = key;
  return tr;
}

const keyOf = (tr) => tr.dataset.key ?? tr.cells[0].textContent;

// fill replaces the rows of a table. Without rows it shows a text. The row that has the focus, or has opened the dialog,
// stays in the document and gets the cells that have changed. If the focused control is gone, the table gets the focus.
export function fill(body, rows, none) {
  const columns = body.closest("table").querySelectorAll("thead th");
  for (const cell of rows.flatMap((r) => [...r.cells]).filter((c) => c.cellIndex > 0)) {
    cell.dataset.label = columns[cell.cellIndex]?.textContent ?? ""; // shown on narrow screens, where some tables have no head
  }
  const hadFocus = body.contains(document.activeElement);
  const used = (hadFocus ? document.activeElement : body.querySelector(".opener"))?.closest("tr");
  const at = used ? rows.findIndex((r) => keyOf(r) === keyOf(used)) : -1;
  if (at < 0) {
    body.replaceChildren(...(rows.length > 0 ? rows : [el("tr", null, el("td", { colspan: columns.length, class: "none" }, none))]));
  } else {
    [...body.rows].filter((r) => r !== used).forEach((r) => r.remove());
    [...rows[at].cells].forEach((cell, i) => cell.isEqualNode(used.cells[i]) || used.cells[i].replaceWith(cell));
    used.before(...rows.slice(0, at));
    used.after(...rows.slice(at + 1));
  }
  if (hadFocus && !body.contains(document.activeElement)) {
    focusTable(body);
  }
}

// focusTable moves the focus to the table of a body.
export const focusTable = (body) => body.closest("[tabindex]").focus({ preventScroll: true });

// offerMore shows or hides the button that adds rows to a table's body. A hidden button leaves its focus to the table.
export function offerMore(button, body, hasMore) {
  if (!hasMore && button === document.activeElement) {
    focusTable(body);
  }
  button.hidden = !hasMore;
}

// figures shows pairs of a name and a value, and optionally a note.
export function figures(list, all) {
  list.replaceChildren(...all.map(([name, value, note]) =>
    el("div", null, el("dt", null, name), el("dd", null, value), note ? el("dd", { class: "note" }, note) : null)));
}

// say shows a text in an element, and hides the element without one. Screen readers read live
// regions only if the text changes.
export function say(element, text) {
  if (element.textContent !== text) {
    element.textContent = text;
  }
  element.hidden = !text && element.getAttribute("role") === null;
}
