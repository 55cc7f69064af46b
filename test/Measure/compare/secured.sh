# shellcheck shell=bash disable=SC2154 # peers.sh sets the variables, and the script sets port[NAME]
# For comparisons with TLS: GrainDb as `graindb init` secures it, on nine ports from port[NAME], and PostgreSQL.

ask() { # name node path options...
    curl -fsS --cacert "$scratch/$1/ca.pem" -H "Authorization: Bearer $(cat "$scratch/$1/admin.key")" "${@:4}" \
        "https://127.0.0.1:$((port[$1] + $2))$3"
}

is_balanced() { # name
    [[ $(ask "$1" 0 /v1/operations) == *'"kind":"rebalance","node":null,"state":"done"'* ]] &&
        ask "$1" 1 /health/ready && ask "$1" 2 /health/ready
}

start_secured_node() { # name program node: 0 to 2
    local first=${port[$1]}
    start "$1" "$2" --node "node$(($3 + 1))" --data "$scratch/$1" --auth keys --gateway-port 0 \
        --http "https://127.0.0.1:$((first + $3))" --silo-port $((first + 3 + $3)) \
        --cluster-port $((first + 6 + $3)) --join "127.0.0.1:$((first + 6))" --token-file "$scratch/$1/join.token"
}

start_secured() { # name program: after `graindb init` in $scratch/NAME
    local node
    for node in 0 1 2; do start_secured_node "$1" "$2" $node; done
    await is_balanced "$1"
}

start_postgres_with_tls() { # as start_postgres
    local files=$scratch/postgres/0/server
    start_postgres "$@"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
        -keyout "$files.key" -out "$files.crt" 2>&1
    chown --reference="$scratch/postgres/0" "$files".*
    sql -c 'ALTER SYSTEM SET ssl = on' -c 'SELECT pg_reload_conf()'
    PGSSLMODE=require await sql -c 'SELECT 1'
}

postgres_connection() {
    echo "Host=127.0.0.1;Port=$postgres_port;Username=postgres;SslMode=Require;MaxAutoPrepare=20;NoResetOnClose=true"
}
