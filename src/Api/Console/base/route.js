// Addresses have the form #/page?name=value, so every view can be bookmarked and sent to a colleague.

/** Appends the parameters that have a value. Not URLSearchParams, which writes a space as "+". */
export function withQuery(path, parameters = {}) {
    const pairs = Object.entries(parameters)
        .filter(([, value]) => (value ?? '') !== '')
        .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    return pairs.length > 0 ? `${path}?${pairs.join('&')}` : path;
}

export const link = (page, parameters) => withQuery(`#/${page}`, parameters);

export function go(page, parameters) {
    location.hash = link(page, parameters);
}

export function currentRoute() {
    const [, page, query] = /^#?\/?([^?]*)(.*)$/s.exec(location.hash);
    return { page, parameters: Object.fromEntries(new URLSearchParams(query)) };
}
