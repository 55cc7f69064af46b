// What a person can do to a saga now. The conditions follow SagaMachine.WhyNot.
import { path, send } from '../base/api.js';
import { ask } from '../base/dialog.js';
import { isJson } from '../base/json.js';
import { caller, may } from '../base/session.js';
import { area, button, field, text } from '../base/widgets.js';
import { isStuck } from './list.js';

const MAX_TEXT_LENGTH = 1000;

const ACTIONS = {
    pause: ['Pause', 'The saga begins no new step. Running steps continue.'],
    resume: ['Resume', 'The saga continues.'],
    cancel: ['Cancel and undo', 'The saga undoes every step that it has called, in reverse order.'],
    close: ['Close for good', 'The saga ends as it is. It undoes nothing, and it cannot be opened again.'],
    retry: ['Retry', 'The saga tries the step again, with all its attempts.'],
    skip: ['Skip', 'The step counts as completed. Do its work by hand.'],
    'mark-undone': ['Mark undone', 'The step counts as undone. Undo its effect by hand first.'],
};

export const isBackward = saga => saga.status === 'compensating' || saga.status === 'stuckBackward';

export function sagaButtons(saga) {
    if (saga.endedAt) return null;
    const canTurnBack = !saga.pastPivot && !isBackward(saga);
    return [
        may('operator') && action(saga, saga.paused ? 'resume' : 'pause'),
        may('writer') && canTurnBack && action(saga, 'cancel'),
        may('operator') && action(saga, 'close'),
    ];
}

export function stepButtons(saga, step) {
    const isStuckHere = isStuck(saga) && saga.step === step.name;
    const isOpen = step.status === 'scheduled' || (step.status === 'notStarted' && isStuckHere);
    const isUndoing = step.status === 'undoing';
    const possible = isBackward(saga)
        ? { retry: isUndoing, 'mark-undone': isUndoing || isStuckHere }
        : { retry: isOpen, skip: isOpen };
    return [
        step.waitsFor && !isBackward(saga) && button('Send signal', () => signal(saga, step.waitsFor)),
        may('operator') && Object.keys(possible).map(route => possible[route] && action(saga, route, step.name)),
    ];
}

function checked(json) {
    if (json.trim() && !isJson(json)) throw new Error('This is not valid JSON.');
    return json.trim();
}

function action({ id }, route, step) {
    const [verb, explanation] = ACTIONS[route];
    return button(verb, () =>
        ask({
            title: [`${verb}: `, step && [text(step), ' of '], text(id)],
            explanation: `${explanation} The history keeps your reason and name.`,
            fields: [
                field('Reason', { name: 'reason', required: true, pattern: '.*\\S.*', maxlength: MAX_TEXT_LENGTH }),
                field('Your name', { name: 'actor', required: true, maxlength: MAX_TEXT_LENGTH, value: caller.name }),
                route === 'skip' && area('Output for later steps, as JSON (optional)', { name: 'output', rows: 3 }),
            ],
            verb,
            run({ reason, actor, output = '' }) {
                // The output goes in as it was typed, so that its numbers keep all digits.
                const rest = checked(output) && `,"output":${output}`;
                const body = `{"reason":${JSON.stringify(reason)},"actor":${JSON.stringify(actor)}${rest}}`;
                return send(
                    'POST',
                    step ? path`/v1/sagas/${id}/steps/${step}/${route}` : path`/v1/sagas/${id}/${route}`,
                    body,
                );
            },
            done: 'The saga has recorded it.',
        }),
    );
}

const signal = ({ id }, name) =>
    ask({
        title: ['Send ', text(name), ' to ', text(id)],
        explanation: 'Only the first signal of a name counts.',
        fields: area('Value as JSON (optional)', { name: 'payload', rows: 3 }),
        verb: 'Send signal',
        run: ({ payload }) => send('POST', path`/v1/sagas/${id}/signals/${name}`, checked(payload)),
        done: 'The saga has the signal.',
    });
