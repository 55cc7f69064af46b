// Brings a person back to where they were: in the window after Back, and in a list or table whenever it comes again.
// A box that scrolls names its content in the attribute data-place.
const offsets = new Map();
/** The place to which each box was scrolled back. From then on the position is the user's. */
const restored = new WeakMap();

/** Where the window belongs, until the page has all its data and so its height. */
let windowOffset = null;

const boxes = () => document.querySelectorAll('[data-place]');

/** Call this while the page of the old address is still shown. */
export function leavePlace(oldAddress) {
    for (const box of boxes()) offsets.set(box.dataset.place, [box.scrollLeft, box.scrollTop]);
    offsets.set(oldAddress, [scrollX, scrollY]);
    // Only an entry of the history that was shown before has a state.
    windowOffset = history.state ? offsets.get(location.href) : null;
    history.replaceState('shown', '');
    scrollTo(0, 0);
}

export function restorePlace(isLoading) {
    for (const box of boxes()) {
        const { place } = box.dataset;
        if (restored.get(box) !== place && offsets.has(place)) box.scrollTo(...offsets.get(place));
        restored.set(box, place);
    }
    if (windowOffset) scrollTo(...windowOffset);
    if (!isLoading) windowOffset = null;
}

export function startKeepingPlaces() {
    // The browser would scroll before the page has its data.
    history.scrollRestoration = 'manual';
    history.replaceState('shown', '');
}
