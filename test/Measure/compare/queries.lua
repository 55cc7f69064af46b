-- For wrk: queries or puts on the orders of compare-queries.sh. It gets WORK, KEYSPACE and KEYS.
local work, keyspace, keys = os.getenv('WORK'), os.getenv('KEYSPACE'), tonumber(os.getenv('KEYS'))
local json = { ['Content-Type'] = 'application/json' }
local query = '{"prefix":"o/","where":{"path":"$.customer","eq":"c%d"}}'
local order = '{"customer":"c%d","total":%d,"paid":false,"placed":"2030-01-31T12:00:00Z","note":"%s"}'
local unindexed = {
  order = '{"orderBy":{"path":"$.total","descending":true},"limit":20}',
  sums = '{"groupBy":{"path":"$.paid"},"sum":{"path":"$.total"}}',
}

function init() math.randomseed(os.time()) end

function request()
  if unindexed[work] then return wrk.format('POST', '/v1/query/' .. keyspace, json, unindexed[work]) end
  local customer = math.random(0, keys / 20 - 1)
  if work == 'query' then return wrk.format('POST', '/v1/query/' .. keyspace, json, query:format(customer)) end
  local path = string.format('/v1/kv/%s/o/%07d', keyspace, math.random(keys))
  return wrk.format('PUT', path, json, order:format(customer, math.random(100000), string.rep('x', 64)))
end

function done(summary, latency)
  local e = summary.errors
  io.write(string.format('%.1f %.2f %.2f %d\n', summary.requests / (summary.duration / 1e6),
    latency:percentile(50) / 1e3, latency:percentile(99) / 1e3, e.connect + e.read + e.write + e.status + e.timeout))
end
