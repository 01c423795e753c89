import ts from "typescript";
import tseslint from "typescript-eslint";

const UNUSED = { argsIgnorePattern: "^_", varsIgnorePattern: "^_", destructuredArrayIgnorePattern: "^_" };

/** No compiler checks the scripts, so these rules find what it would: errors, and nothing of style. */
const ERRORS = `constructor-super for-direction getter-return no-async-promise-executor no-class-assign
  no-compare-neg-zero no-const-assign no-constant-binary-expression no-constant-condition no-debugger no-dupe-args
  no-dupe-class-members no-dupe-else-if no-dupe-keys no-duplicate-case no-empty-character-class no-ex-assign
  no-fallthrough no-func-assign no-global-assign no-import-assign no-invalid-regexp no-loss-of-precision
  no-new-native-nonconstructor no-obj-calls no-redeclare no-self-assign no-self-compare no-setter-return
  no-this-before-super no-unassigned-vars no-undef no-unexpected-multiline no-unreachable no-unsafe-finally
  no-unsafe-negation no-unsafe-optional-chaining no-unused-labels no-unused-private-class-members
  no-useless-backreference use-isnan valid-typeof`.split(/\s+/);

const readonly = (names) => Object.fromEntries(names.map((name) => [name, "readonly"]));

/** TypeScript has no package-private members. This rule uses types, because many other classes also have `parts`. */
const privateLogParts = {
  create(context) {
    const check = (node, object) => {
      const type = context.sourceCode.parserServices.getTypeAtLocation(object).getNonNullableType();
      const field = type
        .getProperty("parts")
        ?.declarations?.find((one) => ts.isPropertyDeclaration(one) || ts.isParameter(one));
      if (field?.getSourceFile().fileName.includes("/src/broker/log/"))
        context.report({ node, message: "`parts` is internal to src/broker/log: add a method to PartitionLog" });
    };
    return {
      'MemberExpression[property.name="parts"]': (node) => check(node, node.object),
      'ObjectPattern > Property[key.name="parts"]': (node) => check(node, node.parent),
    };
  },
};

export default tseslint.config(
  { ignores: ["dist/", "data/", "release/", "coverage/", "site/", ".installing/", "test/harness/runners/**/*.ts"] },
  {
    files: ["**/*.{js,mjs,cjs,mts}", "test/harness/released/check-data"],
    languageOptions: { globals: readonly(Object.getOwnPropertyNames(globalThis)) }, // those of Node
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: {
      ...Object.fromEntries(ERRORS.map((rule) => [rule, "error"])),
      "no-redeclare": ["error", { builtinGlobals: false }],
      "no-unused-vars": ["error", { ...UNUSED, ignoreRestSiblings: true }],
    },
  },
  {
    files: ["**/*.cjs", "test/harness/released/check-data", "test/harness/runners/{jest-*,mocha}/*.js"],
    languageOptions: { sourceType: "commonjs", globals: readonly(["__dirname", "__filename"]) },
  },
  {
    files: ["test/harness/runners/{jest-*,mocha,deno}/*.{js,mjs}"],
    languageOptions: { globals: readonly(["describe", "it", "test", "beforeEach", "afterEach", "jest", "Deno"]) },
  },
  {
    files: ["**/*.mts"],
    languageOptions: { parser: tseslint.parser },
    plugins: { "@typescript-eslint": tseslint.plugin },
    rules: { "no-unused-vars": "off", "@typescript-eslint/no-unused-vars": ["error", UNUSED] },
  },
  {
    files: ["src/**/*.{ts,tsx}", "test/**/*.ts"],
    languageOptions: {
      parser: tseslint.parser,
      parserOptions: { project: "./tsconfig.json", tsconfigRootDir: import.meta.dirname },
    },
    plugins: { "@typescript-eslint": tseslint.plugin },
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: {
      "@typescript-eslint/no-explicit-any": "error",
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-misused-promises": "error",
      "@typescript-eslint/await-thenable": "error",
      "@typescript-eslint/no-unused-vars": ["error", UNUSED],
    },
  },
  {
    files: ["src/**/*.ts"],
    ignores: ["src/broker/log/**"],
    plugins: { kontiki: { rules: { "private-log-parts": privateLogParts } } },
    rules: { "kontiki/private-log-parts": "error" },
  },
  {
    files: ["src/console/page/**/*.{ts,tsx}"],
    languageOptions: { parserOptions: { project: "./src/console/page/tsconfig.json" } },
  },
);
