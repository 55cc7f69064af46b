# shellcheck shell=bash
# Sourced by the checks that download tools: keeps those for the next run. Delete the directory to get newer ones.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/graindb-ci

# cached NAME COMMAND...: prints a directory that COMMAND has filled. COMMAND runs in it, unless it has succeeded before
# with the same NAME and arguments. A mark tells a finished download from an interrupted one, because what conda
# installs cannot be moved into place.
cached() (
    directory=$cache/$1-$(sha256sum <<<"${*:2}" | cut -c 1-12)
    mkdir -p "$cache" && exec 9>"$directory.lock" && flock 9 || exit
    if [ ! -e "$directory/.complete" ]; then
        rm -rf "$directory" && mkdir "$directory" && cd "$directory" || exit
        "${@:2}" >&2 9>&- || { rm -rf "$directory"; exit 1; }
        touch .complete
    fi
    echo "$directory"
)

unpack_debian() { # packages...: into the current directory, without installing them
    local package
    apt-get download -qq "$@" || return
    for package in *.deb; do dpkg -x "$package" . && rm "$package" || return; done
}
