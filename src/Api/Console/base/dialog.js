// Asks before an action, runs it, and says how it ended.
import { h } from './dom.js';
import { reloadAll } from './live.js';
import { button, form, problem } from './widgets.js';

const NOTICE_MILLISECONDS = 8000;
const OUTCOMES = {
    notApplied: 'Nothing was changed.',
    applied: 'The change was made nevertheless.',
    unknown: 'The change may have been made. Check before you retry it.',
};

let noticeTimer;

export function announce(message) {
    const notice = document.querySelector('#notice');
    notice.textContent = message;
    clearTimeout(noticeTimer);
    noticeTimer = setTimeout(() => notice.replaceChildren(), NOTICE_MILLISECONDS);
}

/**
 * `run` gets the fields by name. If it fails, the dialog stays open with what the user typed. `next` gets its result,
 * and may ask again. A result's `warning` is shown in place of `done`.
 */
export function ask({ title, explanation, fields, verb, isDangerous, run, next, done }) {
    const failure = h('div');
    const confirm = h(isDangerous ? 'button.primary.danger' : 'button.primary', verb);
    const dialog = h(
        'dialog',
        { 'aria-labelledby': 'question' },
        form(
            submit,
            h('h2', { id: 'question' }, title),
            h('p.muted', explanation),
            fields,
            failure,
            h(
                'div.row',
                button('Back', () => dialog.close()),
                confirm,
            ),
        ),
    );

    async function submit(values) {
        confirm.disabled = true;
        failure.replaceChildren();
        try {
            const result = await run(values);
            const wasOpen = dialog.open; // else the user has gone back or signed out meanwhile
            dialog.close();
            dialog.remove();
            if (wasOpen) next?.(result);
            if (done) announce(result?.warning ? `Warning: ${result.warning}.` : done);
        } catch (error) {
            const message = `${error.message.replace(/\.?$/, '.')} ${OUTCOMES[error.outcome] ?? ''}`;
            if (!dialog.open) announce(message);
            failure.append(problem(message));
            confirm.disabled = false;
            confirm.focus();
        }
        reloadAll();
    }

    dialog.onclose = () => dialog.remove();
    document.body.append(dialog);
    dialog.showModal();
}
