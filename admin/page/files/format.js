// @ts-nocheck
// What is not known is shown as this text, and never as zero.
export const unknown = "unknown";

const known = (value) => typeof value === "number" && Number.isFinite(value);

const whole = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });

// count shows a number of things.
export const count = (n) => (known(n) ? whole.format(n) : unknown);

// decimal shows a number with at most one decimal place, or two digits if it is small.
export function decimal(n) {
  if (!known(n)) {
    return unknown;
  }
  const small = Math.abs(n) < 1 && n !== 0;
  return new Intl.NumberFormat(undefined, small ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: n < 100 ? 1 : 0 }).format(n);
}

// bytes shows a size in binary units.
export function bytes(n) {
  if (!known(n)) {
    return unknown;
  }
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; Math.abs(n) >= 1024 && unit < units.length - 1; unit++) {
    n /= 1024;
  }
  return `${new Intl.NumberFormat(undefined, { maximumFractionDigits: unit === 0 || n >= 100 ? 0 : 1 }).format(n)} ${units[unit]}`;
}

const percentage = new Intl.NumberFormat(undefined, { style: "percent", minimumFractionDigits: 1, maximumFractionDigits: 1 });

// share shows a part of a whole. Nothing has no parts.
export function share(part, all) {
  if (!known(part) || !known(all)) {
    return unknown;
  }
  return all > 0 ? percentage.format(part / all) : "–";
}

// money shows an amount. Sums below a cent keep two digits: a request to S3 costs much less.
export function money(amount, currency) {
  if (!known(amount)) {
    return unknown;
  }
  const tiny = amount !== 0 && Math.abs(amount) < 0.01;
  const digits = tiny ? { maximumSignificantDigits: 2 } : { minimumFractionDigits: 2, maximumFractionDigits: 2 };
  try {
    return new Intl.NumberFormat(undefined, { style: "currency", currency, ...digits }).format(amount);
  } catch { // not a code of ISO 4217
    return `${new Intl.NumberFormat(undefined, digits).format(amount)} ${currency}`;
  }
}

// milliseconds shows a duration in seconds as a number of milliseconds.
export const milliseconds = (seconds) => (known(seconds) ? `${decimal(seconds * 1000)} ms` : unknown);

// duration shows a time span in its two largest units.
export function duration(seconds) {
  if (!known(seconds)) {
    return unknown;
  }
  const parts = [["d", 86400], ["h", 3600], ["min", 60], ["s", 1]];
  let rest = Math.floor(Math.abs(seconds));
  const shown = [];
  for (const [unit, size] of parts) {
    if (rest >= size || (unit === "s" && shown.length === 0)) {
      shown.push(`${Math.floor(rest / size)} ${unit}`);
      rest %= size;
    }
  }
  return shown.slice(0, 2).join(" ");
}

// time shows a moment in the reader's time zone.
export const time = (text) => (text
  ? new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" }).format(new Date(text))
  : unknown);
