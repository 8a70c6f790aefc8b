#!/bin/sh
# The entrypoint of every service in parity_projects.py. It runs the service's command, which may
# use these functions.

say() { echo "$NAME $*" >>/shared/journal; }

# Reports how many runs have used a directory, including this one.
count() {
  echo >>"$1/runs"
  say "$1=$(wc -l <"$1/runs")"
}

# Reports which services answer six requests to a name.
ask() {
  answers=$(for _ in 1 2 3 4 5 6; do timeout 5 wget -qO- "http://$1:8000/name" || break; done)
  say "$1=$(echo "${answers:-nobody}" | sort -u | xargs)"
}

# Reports whether a server can listen on the address of a name. httpd resolves no names.
listen() {
  address=$(timeout 5 wget -O- "http://$1:8000/name" 2>&1 | sed -n 's/^Conn.*(\(.*\):.*/\1/p')
  port=$((${port:-9000} + 1))
  if httpd -p "${address:-none}:$port"; then say "$1=own"; else say "$1=foreign"; fi
}

# Answers requests, and runs the orders that the test leaves in a file. A shutdown takes a second,
# so that the journal shows what overlaps with it, and then runs $1.
serve() {
  trap 'say stopping; sleep 1; eval "$1"; say stopped; exit 0' TERM
  echo "$NAME" >/tmp/name
  httpd -p 8000 -h /tmp
  say "started$VERSION"
  while true; do
    if [ -e "/shared/$NAME.order" ]; then
      order=$(cat "/shared/$NAME.order")
      rm -f "/shared/$NAME.order"
      eval "$order"
    fi
    sleep 0.5 &
    wait $!
  done
}

eval "$*"
