// Usage: node clickhouse.cjs FOLDER_OF_CHDB. Reads one query per line as a JSON string, and prints each result as JSON.
const readline = require("node:readline");
const chdb = require(process.argv[2]);

const session = new chdb.Session();
readline
  .createInterface({ input: process.stdin })
  .on("line", (line) => {
    try {
      console.log(JSON.stringify({ rows: session.query(JSON.parse(line), "CSV") }));
    } catch (error) {
      console.log(JSON.stringify({ error: String(error) }));
    }
  })
  .on("close", () => session.cleanup());
