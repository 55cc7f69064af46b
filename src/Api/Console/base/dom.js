// Builds and updates elements. A string always becomes a text node, never markup.
const HANDLERS = ['onclick', 'onsubmit', 'onchange', 'oninput'];

/** `h('a.big', { href }, 'text', child)`. The attributes are optional. */
export const h = (name, ...content) => build('http://www.w3.org/1999/xhtml', name, content);
export const svg = (name, ...content) => build('http://www.w3.org/2000/svg', name, content);

const isAbsent = value => value === undefined || value === null || value === false;

// An absent child keeps its place as empty text, so that `patch` still pairs its siblings when it appears.
const toNodes = content =>
    [content].flat(Infinity).map(child => (child instanceof Node ? child : new Text(isAbsent(child) ? '' : child)));

function build(namespace, name, content) {
    const [tag, ...classes] = name.split('.');
    const element = document.createElementNS(namespace, tag);
    if (classes.length > 0) element.classList.add(...classes);
    const attributes = content[0]?.constructor === Object ? content.shift() : {};
    for (const [attribute, value] of Object.entries(attributes)) {
        if (HANDLERS.includes(attribute)) element[attribute] = value;
        else if (!isAbsent(value)) element.setAttribute(attribute, value === true ? '' : value);
    }
    element.append(...toNodes(content));
    return element;
}

/** Changes only what differs, so that an update keeps focus, selection, scroll positions and typed text. */
export function patch(parent, content) {
    const present = [...parent.childNodes];
    const wanted = toNodes(content);
    wanted.forEach((node, index) => {
        const old = present[index];
        if (!old) parent.append(node);
        else if (old.nodeName !== node.nodeName || old.name !== node.name) old.replaceWith(node);
        else if (node instanceof Element) patchElement(old, node);
        else if (old.data !== node.data) old.data = node.data;
    });
    present.slice(wanted.length).forEach(node => node.remove());
}

function patchElement(old, wanted) {
    for (const name of old.getAttributeNames()) {
        if (!wanted.hasAttribute(name) && name !== 'open') old.removeAttribute(name); // the user opens <details>
    }
    for (const { name, value } of wanted.attributes) {
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    }
    for (const handler of HANDLERS) old[handler] = wanted[handler];
    patch(old, [...wanted.childNodes]);
}
