# shellcheck shell=bash
# Keeps Debian packages from starting and enabling their servers. Sourced by tools/setup.
#
# Before a server is installed, its unit gets a drop-in with a condition that never holds. Without systemd,
# dpkg-path/invoke-rc.d obeys the same file. Afterwards the service is disabled and the drop-in removed.
# If tools/setup is killed, the drop-in stays, also over a reboot, and the next run finishes the job.
# Unlike a policy-rc.d, this affects no other service and replaces no file of the administrator.

servers=(haproxy prometheus docker-registry nftables)  # Package and service have the same name.

drop_in() { echo "${CLUSTER_SETUP_ROOT:-}/etc/systemd/system/$1.service.d/libcluster-setup.conf"; }
is_server() { [[ " ${servers[*]} " == *" $1 "* ]]; }
is_blocked() { [ -e "$(drop_in "$1")" ]; }

has_blocked_servers() {
  local name
  for name in "${servers[@]}"; do is_blocked "$name" && return 0; done
  return 1
}

# True if the administrator has a service of this name, which the package would restart.
is_foreign_server() {
  local prefix
  is_server "$1" && ! is_blocked "$1" || return 1
  for prefix in /etc /usr/local/lib /usr/lib; do
    [ -f "${CLUSTER_SETUP_ROOT:-}$prefix/systemd/system/$1.service" ] && return 0
  done
  return 1
}

block_servers() {  # block_servers PACKAGE...
  local name file
  for name in "$@"; do
    is_server "$name" || continue
    file="$(drop_in "$name")"
    as_root mkdir -p "${file%/*}" || return 1
    printf '%s\n' "# Left by an interrupted tools/setup of libcluster. Run it again, or delete this file." \
      '[Unit]' 'ConditionPathExists=!/' | as_root tee "$file" || return 1
  done
}

disable_blocked_servers() {
  local name file system="${CLUSTER_SETUP_ROOT:-}"
  has_blocked_servers || return 0
  for name in "${servers[@]}"; do
    is_blocked "$name" || continue
    if compgen -G "$system/etc/rc[2-5].d/S??$name" >/dev/null; then
      as_root update-rc.d "$name" disable || continue
    fi
    # This is what `systemctl disable` does, which may not be installed.
    as_root rm -f "$system"/etc/systemd/system/*.wants/"$name.service" || continue
    case "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" in
      half-*|unpacked) continue ;;  # dpkg has yet to run the script that starts the server.
    esac
    file="$(drop_in "$name")"
    as_root rm -f "$file"
    as_root rmdir --ignore-fail-on-non-empty "${file%/*}"
  done
  [ ! -d "$system/run/systemd/system" ] || as_root systemctl daemon-reload
}
