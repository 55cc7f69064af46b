// Processes of graindb on loopback that require API keys, and the HTTP service that their sagas call.
import { execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

export const ROOT = join(import.meta.dirname, '../../..');
export const ARTIFACTS = join(ROOT, 'artifacts/console');
export const MAX_VALUE_BYTES = 16 * 1024 * 1024;
/** Only a test that hangs reaches it. */
export const LIMIT_MILLISECONDS = Number(process.env.CONSOLE_LIMIT_SECONDS ?? 120) * 1000;

const POLL_MILLISECONDS = 100;
const FIRST_NODES = ['node1', 'node2', 'node3'];

// Below the ports that the kernel hands out, as in TestPorts.cs.
let nextPort = Number(process.env.CONSOLE_FIRST_PORT ?? randomInt(10_000, 22_000));

export async function listen(handler) {
    for (;;) {
        const server = createServer(handler).listen(nextPort++, '127.0.0.1');
        try {
            await once(server, 'listening');
            return server;
        } catch (error) {
            if (error.code !== 'EADDRINUSE') throw error;
        }
    }
}

export async function takePort() {
    const server = await listen();
    const { port } = server.address();
    await once(server.close(), 'close');
    return port;
}

export async function until(holds) {
    const end = Date.now() + LIMIT_MILLISECONDS;
    while (!(await holds())) {
        if (Date.now() > end) throw new Error(`never true: ${holds}`);
        await setTimeout(POLL_MILLISECONDS);
    }
}

export class Cluster {
    nodes = {};
    /** The service refuses the call "saga/step/action" with this `[status, reason]`, and completes all others. */
    refusals = new Map();
    #data = mkdtempSync(join(tmpdir(), 'graindb-console-'));
    #service;
    #firstNode = FIRST_NODES[0];

    get url() {
        return this.nodes[this.#firstNode].url;
    }

    /** Three nodes of one region, which find each other through a directory. */
    async start(weights = []) {
        await this.#prepare();
        await Promise.all(FIRST_NODES.map((name, place) => this.startNode(name, { weight: weights[place] })));
        const keyFile = () => FIRST_NODES.map(name => join(this.#data, name, 'admin.key')).find(existsSync);
        await until(keyFile);
        this.admin = readFileSync(keyFile(), 'utf8').trim();
    }

    async startWithoutKeys() {
        await this.#prepare();
        await Promise.all(FIRST_NODES.map(name => this.startNode(name, { requiresKeys: false })));
    }

    /** One node for each region, with the cluster's own membership. The node of eu is eu1. */
    async startRegions(regions) {
        await this.#prepare();
        execFileSync(process.env.GRAINDB_PROGRAM, ['init', '--data', this.#data], { stdio: 'ignore' });
        this.admin = readFileSync(join(this.#data, 'admin.key'), 'utf8').trim();
        this.#firstNode = `${regions[0]}1`;
        const firstPort = await takePort();
        const start = (region, clusterPort, ...more) =>
            this.#launch(`${region}1`, ['--auth', 'keys', '--region', region, '--cluster-port', clusterPort, ...more]);
        await start(regions[0], firstPort);
        for (const region of regions.slice(1))
            await start(
                region,
                await takePort(),
                '--join',
                `127.0.0.1:${firstPort}`,
                '--token-file',
                join(this.#data, 'join.token'),
            );
    }

    async #prepare() {
        mkdirSync(ARTIFACTS, { recursive: true });
        process.on('exit', () => Object.values(this.nodes).forEach(node => node.process.kill('SIGKILL')));
        this.#service = await listen(async (request, response) => {
            const { saga, step, action } = await json(request);
            const [status, detail] = this.refusals.get(`${saga}/${step}/${action}`) ?? [200];
            response
                .writeHead(status, { 'Content-Type': 'application/json' })
                .end(JSON.stringify(detail ? { detail } : { booking: `${step}-17` }));
        });
    }

    startNode(name, { requiresKeys = true, weight = 1 } = {}) {
        return this.#launch(name, [
            '--membership',
            `file:${this.#data}/cluster`,
            '--bootstrap',
            FIRST_NODES.join(),
            '--weight',
            weight,
            ...(requiresKeys ? ['--auth', 'keys'] : []),
        ]);
    }

    restart(name) {
        return this.#launch(name, this.nodes[name].options);
    }

    async #launch(name, options) {
        const url = `http://127.0.0.1:${await takePort()}`;
        const service = `http://127.0.0.1:${this.#service.address().port}`;
        const log = join(ARTIFACTS, `${name}.log`);
        const child = spawn(
            process.env.GRAINDB_PROGRAM,
            [
                '--node',
                name,
                '--http',
                url,
                '--silo-port',
                await takePort(),
                '--gateway-port',
                await takePort(),
                '--advertise',
                '127.0.0.1',
                '--data',
                this.#data,
                ...options,
            ],
            {
                stdio: ['ignore', 'pipe', openSync(log, 'w')],
                env: {
                    ...process.env,
                    GrainDb__MaxValueBytes: MAX_VALUE_BYTES,
                    GrainDb__SagaTargets__0: service,
                    GrainDb__SagaServices__booking__Url: `${service}/calls`,
                    GrainDb__SagaServices__booking__Actions__reserve: 'release',
                },
            },
        );
        const exit = once(child, 'exit');
        this.nodes[name] = { url, process: child, exit, options };
        await Promise.race([
            once(child.stdout, 'data', { signal: AbortSignal.timeout(LIMIT_MILLISECONDS) }),
            exit.then(([code]) => Promise.reject(new Error(`${name} ended with ${code}; see ${log}`))),
        ]);
    }

    async kill(name) {
        this.nodes[name].process.kill('SIGKILL');
        await this.nodes[name].exit;
    }

    async stop() {
        await Promise.all(Object.keys(this.nodes).map(name => this.kill(name)));
        this.#service?.close();
        rmSync(this.#data, { recursive: true });
    }

    fetch(method, path, body, contentType, secret = this.admin) {
        return fetch(this.url + path, {
            method,
            body,
            headers: {
                Authorization: `Bearer ${secret}`,
                'GrainDb-Timeout': '60s',
                ...(body && { 'Content-Type': contentType }),
            },
        });
    }

    async #succeed(...request) {
        const response = await this.fetch(...request);
        const text = await response.text();
        if (!response.ok) throw new Error(`${request[0]} ${request[1]}: ${text}`);
        return text && JSON.parse(text);
    }

    call(method, path, body) {
        return this.#succeed(method, path, JSON.stringify(body), 'application/json');
    }

    put(keyspace, key, value, contentType = 'text/plain', query = '') {
        return this.#succeed('PUT', pathOf(keyspace, key) + query, value, contentType);
    }

    /** Writes JSON with another API key. */
    putAs({ key: secret }, keyspace, key, value) {
        return this.#succeed('PUT', pathOf(keyspace, key), JSON.stringify(value), 'application/json', secret);
    }

    read(keyspace, key) {
        return this.fetch('GET', pathOf(keyspace, key));
    }

    putMany(keyspace, keys) {
        return this.call('POST', '/v1/transact', { writes: keys.map(key => ({ put: { keyspace, key, value: '1' } })) });
    }

    /** What `graindb status --json` prints. */
    status() {
        const verb = spawn(
            process.env.GRAINDB_PROGRAM,
            ['status', '--json', '--timeout', '60s', '--endpoint', this.url],
            {
                stdio: ['ignore', 'pipe', 'inherit'],
                env: { ...process.env, GRAINDB_KEY: this.admin },
            },
        );
        return json(verb.stdout);
    }

    createKey(role, more) {
        return this.call('POST', '/v1/admin/keys', { name: 'Grace', role, ...more });
    }
}

const pathOf = (keyspace, key) => `/v1/kv/${keyspace}?key64=${Buffer.from(key).toString('base64url')}`;
