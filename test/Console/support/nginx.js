// nginx on loopback, with the block of the manual. It also compresses JSON.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT, takePort, until } from './cluster.js';

/** Calls `run` with the node's address behind nginx. `changes` replaces texts of the block. */
export async function behindNginx(node, changes, run) {
    const address = `127.0.0.1:${await takePort()}`;
    let [, block] = readFileSync(join(ROOT, 'docs/operations/deploy.md'), 'utf8').match(/```nginx\n(.*?)```/s);
    block = block.replace(/(?:\s+server [\d.:]+;)+/, ` server ${new URL(node).host};`);
    const replaced = { 'listen 80;': `listen ${address};`, ...changes };
    for (const [from, to] of Object.entries(replaced)) {
        assert.ok(block.includes(from), from);
        block = block.replace(from, to);
    }
    const directory = mkdtempSync(join(tmpdir(), 'graindb-nginx-'));
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`);
    writeFileSync(
        join(directory, 'nginx.conf'),
        `daemon off; master_process off; pid pid; error_log stderr; events {}
        http { access_log off; gzip on; gzip_types application/json; ${paths.join(' ')} ${block} }`,
    );
    const nginx = spawn('nginx', ['-p', directory, '-c', 'nginx.conf', '-e', 'stderr'], { stdio: 'inherit' });
    const exit = once(nginx, 'exit');
    try {
        await until(() => {
            assert.equal(nginx.exitCode, null);
            return fetch(`http://${address}/db/console`).catch(() => false);
        });
        await run(`http://${address}/db`);
    } finally {
        nginx.kill('SIGKILL');
        await exit;
        rmSync(directory, { recursive: true });
    }
}
