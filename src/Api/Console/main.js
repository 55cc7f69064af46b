// Chooses the page by the address. A page is a function from the address's parameters to elements, and runs again
// whenever its data changes.
import { h, patch } from './base/dom.js';
import { forgetSources, freshness, paint, startPainting } from './base/live.js';
import { leavePlace, startKeepingPlaces } from './base/place.js';
import { currentRoute, link } from './base/route.js';
import { caller, may, needsSignIn, seesCluster, signIn, signInProblem, signOut, watchCaller } from './base/session.js';
import { button, empty, field, form, loaded, problem, text } from './base/widgets.js';
import { overviewPage } from './cluster/overview.js';
import { rangesPage } from './cluster/ranges.js';
import { ringPage } from './cluster/ring.js';
import { keysPage } from './keys/keys.js';
import { leasesPage } from './keys/leases.js';
import { regionsPage } from './regions/regions.js';
import { sagasPage } from './sagas/sagas.js';

const PAGES = [
    { name: 'overview', title: 'Overview', view: overviewPage },
    { name: 'ring', title: 'Ring', view: ringPage },
    { name: 'ranges', title: 'Ranges', view: rangesPage },
    { name: 'keys', title: 'Keys', view: keysPage, admitsScopes: true },
    { name: 'leases', title: 'Leases', view: leasesPage },
    { name: 'sagas', title: 'Sagas', view: sagasPage },
    { name: 'regions', title: 'Regions', view: regionsPage },
];

const header = document.querySelector('#top');
const main = document.querySelector('main');
const footer = document.querySelector('footer');

function render() {
    if (needsSignIn()) return show('Sign in', null, signInForm());
    const source = watchCaller();
    if (!caller)
        return show(
            'Console',
            null,
            loaded(source, () => null),
        );
    if (!may('reader'))
        return show('Console', navigation([]), empty('The console needs an API key with the role reader.'));
    const route = currentRoute();
    const pages = PAGES.filter(page => page.admitsScopes || seesCluster());
    const page = route.page ? pages.find(page => page.name === route.page) : pages[0];
    const content = page
        ? page.view(route.parameters)
        : empty('This page does not exist, or your API key cannot see it.');
    show(page?.title ?? 'Not found', navigation(pages, page), content);
}

function show(title, links, content) {
    document.title = `${title} · GrainDb`;
    patch(header, [h('span.brand', h('img', { src: 'console/icon.svg', alt: '' }), 'GrainDb'), links]);
    patch(main, content);
    patch(footer, caller && otherPages());
}

/** Relative to the console, because a proxy may serve the node below a prefix. */
const otherPages = () => [
    h('a', { href: './' }, 'Start page'),
    h('a', { href: 'docs' }, 'API reference'),
    may('operator') && seesCluster() && h('a', { href: 'dashboard' }, 'Orleans dashboard'),
];

const navigation = (pages, current) => [
    h(
        'nav',
        { 'aria-label': 'Pages' },
        pages.map(page => h('a', { href: link(page.name), 'aria-current': page === current && 'page' }, page.title)),
    ),
    h('span.freshness', freshness()),
    caller.name !== null &&
        h(
            'span.account',
            text(caller.name),
            h('span.muted', caller.role),
            button('Sign out', () => signOut()),
        ),
];

const signInForm = () =>
    h(
        'section.card.sign-in',
        h('h1', 'Sign in'),
        h(
            'p.muted',
            'This node requires an API key. The console keeps it in this tab, and sends it only to this node.',
        ),
        signInProblem && problem(signInProblem),
        form(
            ({ key }) => signIn(key.trim()),
            field('API key', {
                name: 'key',
                type: 'password',
                placeholder: 'gdb_…',
                pattern: '[ -~]+',
                required: true,
                autofocus: true,
            }),
            h('button.primary', 'Sign in'),
        ),
    );

let shownPage = currentRoute().page;
addEventListener('hashchange', ({ oldURL }) => {
    leavePlace(oldURL);
    document.querySelector('dialog')?.close();
    // A page may keep data between its addresses, but another page must not begin with data that is seconds old.
    if (currentRoute().page !== shownPage) forgetSources();
    shownPage = currentRoute().page;
    main.replaceChildren();
    paint();
    (main.querySelector('[data-focus]') ?? main).focus({ preventScroll: true });
});
startKeepingPlaces();
startPainting(render);
