// Chromium, and a tab that finds things as a person does: by role and label.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { LIMIT_MILLISECONDS, ROOT, until } from './cluster.js';

export const WIDTHS = [360, 1600];

const HEIGHT = 900;
const MAX_TAB_STOPS = 200;

export const launch = () =>
    chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--disable-gpu', '--disable-quic'] });

export class Tab {
    /** Errors in the browser's console, and requests to other servers. */
    complaints = [];

    static async open(browser, url, key) {
        const page = await browser.newPage({ viewport: { width: WIDTHS.at(-1), height: HEIGHT } });
        const tab = Object.assign(new Tab(), { page, url });
        page.setDefaultTimeout(LIMIT_MILLISECONDS);
        page.on('pageerror', error => tab.complaints.push(error.stack));
        page.on(
            'console',
            message => message.type() === 'error' && tab.complaints.push(`${message.text()} ${message.location().url}`),
        );
        page.on(
            'request',
            request =>
                !request
                    .url()
                    .replace(/^blob:/, '')
                    .startsWith(`${url}/`) && tab.complaints.push(`request to ${request.url()}`),
        );
        if (process.env.CONSOLE_FROM_SOURCE) {
            await page.route(`${url}/console/**/*.{js,css}`, route =>
                route.fulfill({ path: join(ROOT, 'src/Api/Console', route.request().url().split('/console/')[1]) }),
            );
        }
        await page.goto(`${url}/console`);
        if (key) {
            await tab.signIn(key);
            await tab.link('Keys').waitFor();
        }
        return tab;
    }

    link = name => this.page.getByRole('link', { name, exact: true }).first();
    button = name => this.page.getByRole('button', { name, exact: true }).first();
    card = name => this.page.getByRole('region', { name, exact: true });
    sees = (text, card) =>
        (card ? this.card(card) : this.page).getByText(text).filter({ visible: true }).first().waitFor();
    settle = () => this.page.locator('body[aria-busy=false]').waitFor();
    resize = width => this.page.setViewportSize({ width, height: HEIGHT });

    async signIn(key) {
        await this.page.getByLabel('API key').fill(key);
        await this.page.keyboard.press('Enter');
    }

    async visit(page, parameters = {}) {
        await this.page.evaluate(
            hash =>
                new Promise(resolve => {
                    if (globalThis.location.hash === hash) resolve();
                    globalThis.addEventListener('hashchange', () => resolve(), { once: true });
                    globalThis.location.hash = hash;
                }),
            `#/${page}?${new URLSearchParams(parameters)}`,
        );
        await this.settle();
    }

    /** Does something that changes the address, and waits for the data of the new page. */
    async navigate(act) {
        await this.page.evaluate(() => {
            globalThis.hasNavigated = false;
            globalThis.addEventListener('hashchange', () => (globalThis.hasNavigated = true), { once: true });
        });
        await act();
        await until(() => this.page.evaluate(() => globalThis.hasNavigated));
        await this.settle();
    }

    follow = name => this.navigate(() => this.link(name).click());

    /** Fills the open dialog and confirms it. */
    async submit(fields = {}) {
        const dialog = this.page.getByRole('dialog');
        for (const [label, value] of Object.entries(fields)) await dialog.getByLabel(label).fill(value);
        await dialog.locator('button.primary').click();
    }

    /** Presses a button, and takes its dialog to a good end. */
    async act(button, fields) {
        await this.button(button).click();
        await this.submit(fields);
        await this.page.locator('dialog').waitFor({ state: 'detached' });
    }

    async tabTo(target) {
        for (let stops = 0; !(await target.evaluate(element => element.matches(':focus'))); stops++) {
            assert.ok(stops < MAX_TAB_STOPS, `the keyboard does not reach ${target}`);
            await this.page.keyboard.press('Tab');
        }
    }

    async assertFits() {
        for (const width of WIDTHS) {
            await this.resize(width);
            const tooWide = await this.page
                .locator('html, .card, .verdict')
                .evaluateAll(all =>
                    all.filter(box => box.scrollWidth > box.clientWidth).map(box => box.innerText.slice(0, 40)),
                );
            assert.deepEqual(tooWide, [], `too wide at ${width} pixels: ${this.page.url().slice(0, 100)}`);
        }
    }
}
