#!/bin/sh
# Prints "NAME=VALUE" for what a program can observe in its container. See test_podman_parity.py.
# shellcheck disable=SC2016  # The probes are evaluated later.

see() { echo "$1=$(eval "$2" 2>/dev/null)"; }
can() { if (eval "$2") 2>/dev/null; then echo "$1=yes"; else echo "$1=no"; fi; }
field() { sed -n "s/^$1:\t//p"; }

identity() {
  awk -v at="$1" -F ':\t' '/^(Uid|Gid|Cap...|NoNewPrivs|Seccomp|Umask|SigBlk):/ { print at $1 "=" $2 }' \
    /proc/self/status
  see "$1groups" 'id -G | tr " " "\n" | sort -nu | xargs'
  see "$1home" 'echo $HOME $PWD'
}

process() {
  can pid_1 '[ $$ = 1 ]'
  see parent 'echo $PPID'
  see terminal 'tty'
  can controlling_terminal ': </dev/tty'
  see setuid '/setuid/cat /proc/self/status | field Uid'
  see file_capabilities '/capable/cat /proc/self/status | field CapEff'
  can user_namespace '! grep -q 4294967295 /proc/self/uid_map'
  can priority 'sh -c "renice -n -1 -p \$\$"'
  can adjtimex 'adjtimex -q'
  can unshare 'unshare -U true'
  can chmod_output 'chmod u+w /dev/stdout'
  echo output_of_pid_1=yes >/proc/1/fd/1
}

files() {
  see owners 'stat -c %u:%g:%a /owned /data /setuid/cat /tmp | xargs'
  see chown 'touch /tmp/a /data/a && chown 70:71 /tmp/a /data/a && stat -c %u:%g /tmp/a /data/a | xargs'
  see su 'su app -c "id -u" </dev/null | grep 999'
  for name in hosts hostname resolv.conf; do can "write:$name" "echo >>/etc/$name"; done
  see mtab 'readlink /etc/mtab'
  can dockerenv '[ -f /.dockerenv ]'
  can mknod 'mknod /tmp/zero c 1 5 && : </tmp/zero'
  find /dev -path /dev/pts -prune -o ! -type d -exec stat -c 'device:%n=%F %t:%T %a' {} +
  can open_devices ': <>/dev/renamed && : <>/dev/cards/a'
  # Later mounts hide earlier ones. The standard devices are mounts in some runtimes.
  awk '$2 !~ /^\/sys\/fs\/./ && $2 !~ /^\/dev\/(null|zero|full|u?random|tty|renamed|cards|console)/ {
         kind = $2 ~ /^\/(proc|sys|dev|dev\/.*)$/ ? $3 " " : ""
         print "mount:" $2 "=" kind substr($4, 1, 2) }' /proc/mounts
  can setuid_in_volume '! grep -q " /data .*nosuid" /proc/mounts'
  can shm_64m '[ $(df -m /dev/shm | awk "END { print \$2 }") -le 64 ]'
}

network() {
  can machine_name '[ $(hostname) = $MACHINE ]'
  can one_name '[ $(hostname) = $HOSTNAME ] && [ $(cat /etc/hostname) = $HOSTNAME ]'
  can given_name '[ $(hostname) = given ]'
  see extra_hosts 'awk "\$2 == \"twice\" { print \$1 }" /etc/hosts | sort | xargs'
  can dns_option 'grep -q "^options.* attempts:3" /etc/resolv.conf'
  can own_interfaces '[ "$(ls /sys/class/net)" = "$(sed -n "s/^ *\(.*\):.*/\1/p" /proc/net/dev | sort)" ]'
  can raw_socket 'ping -c 1 127.0.0.1 >/dev/null'
  can ping_socket 'set -- $(sysctl -n net.ipv4.ping_group_range); [ $1 -le $2 ]'
  can low_port 'httpd -p 127.0.0.1:$LOW_PORT'
  see sysctls 'sysctl -n net.core.somaxconn kernel.msgmax | xargs'
}

cgroups() (
  cd /sys/fs/cgroup || return
  can memory_limit 'cat memory.max memory/memory.limit_in_bytes | grep -qx 67108864'
  can cpu_limit 'cat cpu.max cpu/cpu.cfs_quota_us | grep -qw 40000'
  can writable_cgroup 'cd memory || true; [ -f cgroup.procs ] && : >>cgroup.procs'
)

case $1 in
  main)
    identity ""; process; files; network; cgroups
    trap 'echo hangup=handled' HUP
    trap 'echo stopped=by USR1; exit 0' USR1
    echo ready=yes
    while :; do sleep 1000 & wait; done ;;
  exec)
    identity exec:
    echo exec:output_of_pid_1=yes >/proc/1/fd/1
    echo exec:reopened_output=yes >/dev/stdout
    sleep 777 >/dev/null 2>&1 &
    echo $! >/dev/shm/child
    kill -HUP 1 ;;
  later)
    can exec:child_survives 'grep -q "^State:.[RS]" /proc/$(cat /dev/shm/child)/status' ;;
esac
