// .ci/lint-page installs these packages, and runs ESLint.
const js = require("@eslint/js");
const globals = require("globals");
const { readdirSync, readFileSync } = require("node:fs");

// Scripts that begin with this line have no types, and neither ESLint nor tsc checks them. New scripts must not have it.
const untyped = (path) => readFileSync(`${__dirname}/${path}`, "utf8").startsWith("// @ts-nocheck");
const scripts = readdirSync(`${__dirname}/files`).filter((name) => name.endsWith(".js")).map((name) => `files/${name}`);

module.exports = [
  { ignores: ["files/uplot/", ...scripts.filter(untyped)] },
  js.configs.recommended,
  {
    languageOptions: { ecmaVersion: 2023, globals: globals.browser },
    rules: {
      complexity: ["error", 15],
      curly: "error",
      eqeqeq: "error",
      "max-lines-per-function": ["error", 60],
      "no-shadow": "error",
      "no-var": "error",
      "prefer-const": "error",
      // Names of objects must stay text.
      "no-restricted-properties": ["error", { property: "innerHTML" }, { property: "outerHTML" }, { property: "insertAdjacentHTML" }],
    },
  },
];
