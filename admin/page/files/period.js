/**
 * period returns the parameters from and to of the savings. Months are in UTC, like the bills of AWS.
 * @param {string} choice "month", "last-month", or a number of days
 * @param {Date} [now]
 * @returns {{from: string, to?: string}}
 */
export function period(choice, now = new Date()) {
  /** @param {number} offset months from now */
  const month = (offset) => new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + offset)).toISOString();
  switch (choice) {
    case "month":
      return { from: month(0) };
    case "last-month":
      return { from: month(-1), to: month(0) };
    default:
      return { from: new Date(now.getTime() - Number(choice) * 86400e3).toISOString() };
  }
}

const utc = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short", hourCycle: "h23", timeZone: "UTC" });

/**
 * covered names the period of a report.
 * @param {{from: string, to: string}} report
 */
export const covered = ({ from, to }) => `From ${utc.format(new Date(from))} to ${utc.format(new Date(to))} (UTC).`;
