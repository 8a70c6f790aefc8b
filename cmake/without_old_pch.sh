#!/bin/sh
# A compiler launcher: `without_old_pch.sh PCH COMMAND...` removes PCH if the command makes a new one.
#
# ccache would take the old file for an input, and miss. A new precompiled header never has the same bytes, so no other
# clone could then use anything that was compiled with it.
pch="$1"
shift
case " $* " in *" c++-header "*) rm -f "$pch" ;; esac
# Only gcc gets this option. ccache cannot recognize gcc behind a wrapper, and would then compare the times of headers.
case " $* " in *" -fpch-preprocess "*) export CCACHE_COMPILERTYPE=gcc ;; esac
exec "$@"
