// format.js: print each finding of ESLint as one line, "file:line: problem".
module.exports = (results) =>
  results
    .flatMap(({ filePath, messages }) =>
      messages.map((m) => `${filePath}:${m.line}: ${m.message} [${m.ruleId}]`))
    .join("\n");
