import js from '@eslint/js';
import globals from 'globals';

export default [
  { ignores: ['.cargo', 'dist', 'target'] },
  js.configs.recommended,
  { files: ['ci/web/assets/*.js', 'frontend/**/*.js', 'registry/**/*.js', 'insights/**/*.js', 'review/pages/**/*.js', 'security/**/*.js', 'forge/**/*.js', 'integrations/**/*.js', 'tracker/**/*.js'], languageOptions: { globals: globals.browser } },
  { files: ['review/proposals/**/*.js', 'e2e/**/*.js', 'jepsen/**/*.js'], languageOptions: { globals: globals.node } },
  { files: ['benches/**/*.js'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
