// linters.py installs the packages into the build folder.
const js = require("../../../build/tools/node/node_modules/@eslint/js");
const globals = require("../../../build/tools/node/node_modules/globals");

module.exports = [
  js.configs.recommended,
  { files: ["broker/**", "tools/**"], languageOptions: { globals: globals.browser } },
  { files: ["packaging/**"], languageOptions: { globals: globals.node } },
  { files: ["compat-tests/**"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
