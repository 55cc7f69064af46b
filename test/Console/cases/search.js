import assert from 'node:assert/strict';
import { JSON_TYPE } from '../support/sample.js';
import { cluster, scenario } from '../support/scenario.js';

const COUNTRIES = { DE: 'Germany', DK: 'Denmark', FR: 'France' };

async function loadCountries(keyspace) {
    for (const [code, name] of Object.entries(COUNTRIES))
        await cluster.put(keyspace, `countries/${code}`, JSON.stringify({ name, alpha_2: code }), JSON_TYPE);
}

/** Fills fields of the form, and presses Enter in the last one. */
async function enter(tab, fields) {
    for (const [label, value] of Object.entries(fields)) await tab.page.getByLabel(label).fill(value);
    await tab.navigate(() => tab.page.keyboard.press('Enter'));
}

const listed = (tab, card) => tab.card(card).getByRole('listitem').allTextContents();
const codes = async tab =>
    (await listed(tab, 'Matches'))
        .map(key => key.split('/')[1])
        .sort()
        .join(' ');

export function searchCases() {
    for (const [keyspace, kind] of [
        ['default', 'an ordered'],
        ['scratch', 'a hashed'],
    ]) {
        scenario(`a filter has the whole language in ${kind} keyspace`, { role: 'reader' }, async tab => {
            await loadCountries(keyspace);
            await tab.visit('keys', { keyspace, prefix: 'countries/' });
            for (const [Filter, expected] of [
                ['$.name = "Germany" AND $.alpha_2 = "DE"', 'DE'],
                ['Not ($.name <> "France") or $.name startsWith "Den"', 'DK FR'],
                ['$.alpha_2 in ["DE", "FR"] and $.name contains "an"', 'DE FR'],
                ['{"path":"$.name","as":"caseless","eq":"denmark"}', 'DK'],
            ]) {
                await enter(tab, { Filter });
                assert.equal(await codes(tab), expected, Filter);
            }
        });
    }

    scenario('a wrong filter gets its place and what it needs', { role: 'reader', refused: /of 400/ }, async tab => {
        await tab.visit('keys');
        for (const [Filter, expected] of [
            ['name = "Germany"', /character 1 .* begins with \$, as in \$\.name/],
            ['$.name is not = "x"', /character 8 \(is not = "x"\), the filter needs an operator/],
            ['$.name = Germany', /character 10 .* A string needs double quotes/],
            ['{"path":"$.name",}', /character 18 .* valid JSON/],
            [`${'('.repeat(10_000)}$.a = 1${')'.repeat(10_000)}`, /The limit is 24 levels/],
        ]) {
            await enter(tab, { Filter });
            await tab.sees(expected, 'Matches');
        }
    });

    scenario('a node of 0.7.0 takes a filter only as JSON', { role: 'reader', refused: /of 400/ }, async tab => {
        const detail = "The JSON body is wrong at $.filter, line 1, byte 11: the member 'filter' is not known";
        await loadCountries('default');
        await tab.page.route('**/v1/query/*', route =>
            route.request().postDataJSON().filter ? route.fulfill({ status: 400, json: { detail } }) : route.fallback(),
        );
        await tab.visit('keys', { prefix: 'countries/', where: '$.name = "France"' });
        await tab.sees('A node of 0.7.0 got this search', 'Matches');
        await enter(tab, { Filter: '{"path":"$.name","eq":"France"}' });
        assert.equal(await codes(tab), 'FR');
    });

    scenario('Enter does the search that the form shows', { role: 'reader', refused: /of 404/ }, async tab => {
        await loadCountries('default');
        const { readTimestamp } = await cluster.call('GET', '/v1/kv/default?prefix=countries/');
        await cluster.put('default', 'countries/DK', '{"name":"Danmark"}', JSON_TYPE);
        await tab.visit('keys');

        await enter(tab, { 'Key or prefix': 'countries/D' });
        assert.deepEqual(await listed(tab, 'Browse'), ['DE', 'DK']);
        await enter(tab, { Filter: '$.name = "Denmark"', 'As of': readTimestamp });
        assert.equal(await codes(tab), 'DK');
        await tab.sees('the past', 'Values');

        await enter(tab, { Filter: '', 'As of': '', 'Key or prefix': 'countries/DK' });
        await tab.sees('Danmark', 'Value');
        await enter(tab, { 'As of': readTimestamp });
        await tab.sees('Denmark', 'Value');

        await tab.visit('keys', { prefix: 'countries/' });
        await tab.follow('DE');
        await tab.page.getByLabel('Filter').fill('$.name = "France"');
        assert.equal(await tab.page.getByLabel('Key or prefix').inputValue(), 'countries/');
        await enter(tab, {});
        assert.equal(await codes(tab), 'FR');
    });

    scenario('"As of" takes a time as people write it', { role: 'reader', refused: /of 4\d\d/ }, async tab => {
        const sent = [];
        tab.page.on('request', request => sent.push(new URL(request.url()).searchParams.get('asOf')));
        await tab.visit('keys', { keyspace: 'shop' });
        for (const [typed, expected] of [
            ['2027-01-06 05:52', '2027-01-06 05:52:00Z'],
            ['2027-01-06', '2027-01-06 00:00:00Z'],
            ['2027-01-06T5:52:07.5 +01:00', '2027-01-06 05:52:07.5+01:00'],
        ]) {
            await enter(tab, { 'As of': typed });
            assert.ok(sent.includes(expected), `${sent}`);
            assert.equal(await tab.page.getByText('RFC 3339').count(), 0);
        }
        for (const wrong of ['yesterday', '2027-02-30', '2027-01-06 24:00', '2027-01-06 05:61']) {
            await enter(tab, { 'As of': wrong });
            await tab.sees('"As of" needs a version, or a time such as');
        }
    });
}
