-- GrainDb's HTTP API for wrk. From the environment: WORK, what to do; KEYS, how many keys there are (0:
-- one key only); CHECK=1 looks into every answer, which costs the client too much to measure with. The last line that
-- wrk prints is the result.

work = os.getenv('WORK')
keys = tonumber(os.getenv('KEYS'))
value = string.rep('v', 256)

function key(number) return string.format('k%08d', number) end

function random_key(below) return key(keys == 0 and 0 or math.random(0, below or keys - 1)) end

local threads = {}
function setup(thread)
  threads[#threads + 1] = thread
  thread:set('thread_number', #threads)
end

function init() math.randomseed(thread_number * 7919 + os.time()) end

-- wrk itself counts answers from 400 as errors. This counts those without the text, or of another length, than the work
-- must find.
wrong = 0
function check_for(expected)
  if os.getenv('CHECK') ~= '1' then return nil end
  return function(status, headers, body)
    if type(expected) == 'number' and #body ~= expected
      or type(expected) == 'string' and not body:find(expected, 1, true) then
      wrong = wrong + 1
    end
  end
end

function done(summary, latency, requests)
  local e, wrong = summary.errors, 0
  for _, thread in ipairs(threads) do wrong = wrong + thread:get('wrong') end
  io.write(string.format('rate=%.0f p50=%.3f p99=%.3f errors=%d\n', summary.requests / (summary.duration / 1e6),
    latency:percentile(50) / 1e3, latency:percentile(99) / 1e3,
    e.connect + e.read + e.write + e.status + e.timeout + wrong))
end

local keyspace = '/v1/kv/default/'
local octets = { ['Content-Type'] = 'application/octet-stream', Authorization = wrk.headers.Authorization }

local requests = {
  put = function() return wrk.format('PUT', keyspace .. random_key(), octets, value) end,
  get = function() return wrk.format('GET', keyspace .. random_key()) end,
  scan = function() return wrk.format('GET', '/v1/kv/default?start=' .. random_key(keys - 102) .. '&limit=100') end,
}

request = requests[work]
response = check_for(({ get = #value, scan = '"items":[{' })[work] or '')
