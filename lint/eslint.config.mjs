// ESLint's rules. book/tools/jslint.py runs ESLint once for each environment, and names it in
// LINT_ENVIRONMENT, so that ESLint and tsc always agree on where a file runs.
import js from "@eslint/js";
import globals from "globals";
import { env } from "node:process";

/** @type {Record<string, Record<string, boolean>>} */
const GLOBALS = {
  browser: globals.browser,
  worker: { ...globals.worker, ...globals.serviceworker },
  node: globals.nodeBuiltin,
};

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: GLOBALS[env.LINT_ENVIRONMENT ?? "browser"] },
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: {
      eqeqeq: ["error", "always", { null: "ignore" }],
      "no-unused-vars": ["error", { argsIgnorePattern: "^_" }],
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  { files: ["**/*.cjs"], languageOptions: { globals: globals.node } },
];
