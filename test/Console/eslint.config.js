// Paths are relative to the repository, where .ci/checks/javascript.sh runs ESLint.
import js from '@eslint/js';
import parser from '@typescript-eslint/parser';
import globals from 'globals';

const parsesMarkup = ['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map(property => ({
    property,
    message: 'Build elements with h(), so that text stays text.',
}));

export default [
    js.configs.recommended,
    {
        rules: {
            eqeqeq: 'error',
            'no-var': 'error',
            'prefer-const': 'error',
            'no-eval': 'error',
            'no-restricted-properties': ['error', ...parsesMarkup],
        },
    },
    { files: ['src/**/*.js'], languageOptions: { globals: globals.browser } },
    { files: ['test/**/*.js'], languageOptions: { globals: globals.node } },
    { files: ['test/**/*.ts'], languageOptions: { parser, globals: globals.node } },
];
