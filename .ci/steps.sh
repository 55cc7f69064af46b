# shellcheck shell=bash
# What .ci/run and .ci/long share: steps with a time limit, their counts, and the closing lines.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root" || exit

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
# Build servers end with the step that started them, so a step must share none with the developer's own builds.
export MSBUILDDISABLENODEREUSE=1 SharedCompilationId=graindb-ci-$$
# The compiler runs on .NET too, and ends before compiling by profile pays: that would take two fifths of its time.
# The programs that the steps test inherit this. No step measures their speed.
export DOTNET_TieredPGO=${DOTNET_TieredPGO:-0}
# The checkout may belong to another user than the one who runs this.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0=$root

deadline=        # in seconds from the start; no step runs longer
skips_fail=false # whether a step fails if its tool is missing
failures_shown=8 # with failure_lines of each they stay within what a reader of the end of a log sees
failure_lines=4
failure_width=200
slowest_shown=20

scratch=$(mktemp -d)
log=$scratch/log
passed=0
failed=0
skipped=()
failures=() # names of what failed, each test with the beginning of its message
group=      # the processes of the running step
lane=       # the shell of the steps that run beside the others

export GRAINDB_TEST_JOURNAL=$scratch/journal # test/Support/TestJournal.cs
: >"$scratch/journals"

say() { printf '%s\n' "$*"; }

fail_with() { # what is wrong
    failed=$((failed + 1))
    failures+=("  $*")
}

end_group() {
    local i
    if [ -n "$group" ] && kill -TERM -- "-$group" 2>/dev/null; then
        for ((i = 0; i < 50; i++)); do
            kill -0 -- "-$group" 2>/dev/null || break
            sleep 0.1
        done
        kill -KILL -- "-$group" 2>/dev/null || true
    fi
    group=
}

end_lane() {
    [ -z "$lane" ] || kill "$lane" 2>/dev/null || true
    rejoin
}

trap 'end_group; end_lane; rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM

# beside FUNCTION: runs its steps while the caller goes on. `rejoin` waits for them, and then prints and counts them.
beside() {
    mkdir "$scratch/lane"
    run_lane "$1" >"$scratch/lane/output" 2>&1 &
    lane=$!
}

run_lane() { # function: in a subshell, with files and counts of its own
    scratch=$scratch/lane passed=0 failed=0 skipped=() failures=()
    log=$scratch/log GRAINDB_TEST_JOURNAL=$scratch/journal SharedCompilationId+=-lane
    trap end_group EXIT
    trap 'exit 130' TERM
    "$1"
    say "passed=\$((passed + $passed)) failed=\$((failed + $failed))" \
        "skipped+=(${skipped[*]@Q}) failures+=(${failures[*]@Q})" >"$scratch/counts"
}

rejoin() {
    [ -n "$lane" ] || return 0
    # shellcheck source=/dev/null
    if wait "$lane"; then . "$scratch/lane/counts"; else fail_with "the steps beside the others broke off"; fi
    lane=
    cat "$scratch/lane/output"
    rm -rf "$scratch/lane"
}

# Of the whole machine, because a compiler server is no child of the build. So it includes the steps beside this one.
processor_seconds() {
    awk -v hz="$(getconf CLK_TCK)" '/^cpu / { printf "%d", ($2 + $3 + $4 + $7 + $8) / hz }' /proc/stat
}

journal() { find "$GRAINDB_TEST_JOURNAL" -type f -exec cat {} +; }

running_tests() {
    journal | awk -F '\t' '
        { open[$2 " " $4] += $1 == "began" ? 1 : -1 }
        END { for (name in open) if (open[name] > 0) print "    still running: " name }' | sort
}

# execute SECONDS COMMAND...: runs it with its output in $log, and then ends what it left running.
# Sets $code, $took, and $hung: what was running at the time limit, or nothing.
execute() {
    local limit=$1 started=$SECONDS processor job
    shift
    [ -z "$deadline" ] || [ $((started + limit)) -le "$deadline" ] || limit=$((deadline - started))
    [ "$limit" -gt 0 ] || { fail_with "the $deadline s of this run are over" && close; }
    processor=$(processor_seconds) code=0 hung=
    mkdir -p "$GRAINDB_TEST_JOURNAL"
    set -m # a process group of its own
    "$@" >"$log" 2>&1 </dev/null 8>&- & # a process that outlives the run must not keep the lock of .ci/long
    job=$! group=$!
    set +m
    while kill -0 "$job" 2>/dev/null; do
        if [ $((SECONDS - started)) -ge "$limit" ]; then
            hung=$(say "stopped at its limit of $limit s" && running_tests)
            break
        fi
        sleep 0.1
    done
    end_group 2>/dev/null
    wait "$job" 2>/dev/null || code=$?
    [ -z "$hung" ] || code=124
    took="$((SECONDS - started)) s, $(($(processor_seconds) - processor)) s of CPU"
    journal >>"$scratch/journals"
    rm -rf "$GRAINDB_TEST_JOURNAL"
}

last_line() { tail -n 1 "$log" | cut -c 1-"$failure_width"; }

# check NAME SECONDS COMMAND...: one check; its output is shown only when it fails. A command that ends with code 77
# lacks a tool, and its last line says which. One that ends with `N passed, N failed` counts as that many checks.
check() {
    local name=$1 good=1 bad=0
    execute "${@:2}"
    if [ "$code" -eq 77 ] && ! $skips_fail; then
        skipped+=("$name: $(last_line)")
        say "skip  ${skipped[-1]}"
        return 0
    fi
    [ "$code" -eq 0 ] || good=0
    if [[ $(last_line) =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
        good=${BASH_REMATCH[1]} bad=${BASH_REMATCH[2]}
    fi
    conclude "$name" "$good" "$bad" "  $name: $(last_line)"
}

# run_tests NAME SECONDS COMMAND...: a call of `dotnet test`.
run_tests() {
    local name=$1 named
    execute "${@:2}"
    named=$(failed_tests)
    conclude "$name" "$(summary_of succeeded)" "$(summary_of failed)" "${named:-  $name broke down: $(last_line)}"
}

conclude() { # name passed failed what-failed
    local name=$1 good=$2 bad=$3
    # A step that breaks down, or has no tests, has failed although no test did.
    if [ "$code" -ne 0 ] || [ "$good" -eq 0 ]; then [ "$bad" -gt 0 ] || bad=1; fi
    passed=$((passed + good))
    failed=$((failed + bad))
    if [ "$bad" -eq 0 ]; then
        [ "$good" -eq 1 ] || name+=": $good passed"
        say "ok    $name ($took)"
        return 0
    fi
    say "FAIL  $name: $good passed, $bad failed ($took, exit code $code)"
    tail -n 200 "$log" | sed 's/^/      /'
    if [ -n "$hung" ]; then failures+=("  $name $hung"); else failures+=("$4"); fi
    return 1
}

summary_of() { # label: the number of `label: N` in the summary of a test run, or 0
    local number
    number=$(sed -n "s/^ *$1: \([0-9]*\)$/\1/p" "$log" | tail -n 1)
    printf '%d' "${number:-0}"
}

skipped_tests() { awk '/^skipped / { name = $2; getline; print name ":" $0 }' "$log"; }

# The failed tests of a run, each as its name and the first lines of its message.
failed_tests() {
    awk -v lines="$failure_lines" -v width="$failure_width" -v shown="$failures_shown" '
        /^failed .*\([0-9hms ]+\)$/ {
            left = ++count <= shown ? lines : 0
            if (left) print substr("  " $0, 1, width)
            next
        }
        /^[^ ]/ || /^  Standard output/ || /^ +at / || /^$/ { left = 0 }
        left && !/^  from / { print substr("  " $0, 1, width); left-- }
        END { if (count > shown) print "  and " count - shown " more" }' "$log"
}

# install_packages PACKAGE...: installs the missing ones, as root on Debian. Elsewhere a step says what it lacks.
install_packages() {
    local package missing=()
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 0
    for package in "$@"; do
        [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
    done
    [ "${#missing[@]}" -gt 0 ] || return 0
    # shellcheck disable=SC2016 # the inner shell expands it. At run level 1 no package starts its service.
    execute 600 env RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive bash -c '
        apt-get -o DPkg::Lock::Timeout=60 update -qq &&
            apt-get -o DPkg::Lock::Timeout=60 install -y -qq --no-install-recommends "$@"' - "${missing[@]}"
    [ "$code" -eq 0 ] || say "      apt-get failed: $(last_line)"
    say "      installing ${missing[*]} ($took)"
}

# A busy machine is slow, so this fails nothing.
mind_budget() { # what seconds budget
    [ "$2" -le "$3" ] || say "note  $1 took $2 s, and its budget is $3 s"
}

say_slowest_tests() {
    [ -s "$scratch/journals" ] || return 0
    say "the slowest tests:"
    awk -F '\t' '$1 == "ended" && $2 == "test" { printf "%7s s  %s\n", $3, substr($4, 1, 180) }' "$scratch/journals" |
        sort -gr | sed -n "1,${slowest_shown}p"
}

close() {
    local reason
    rejoin
    if [ "${#failures[@]}" -gt 0 ]; then printf '%s\n' "what failed:" "${failures[@]}"; fi
    for reason in "${skipped[@]}"; do say "skipped: $reason"; done
    say "took $SECONDS s"
    say "$passed passed, $failed failed"
    exit $((failed > 0))
}
