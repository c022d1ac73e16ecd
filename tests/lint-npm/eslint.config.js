// eslint.config.js: the rules for the JavaScript of the tests.
// tests/lint-new sets NODE_PATH to the packages of this folder.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  { languageOptions: { sourceType: "commonjs", globals: globals.node } },
];
